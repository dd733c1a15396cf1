package fabric

// The tests of capacity hold for any calibration.
var SendCost, ReceiveCost = sendCost, receiveCost

const ConnectionCost, QuotaPeriod = connectionCost, quotaPeriod
