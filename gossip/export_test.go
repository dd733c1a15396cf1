package gossip

var ConfirmMajority = (*Node).confirmMajority
