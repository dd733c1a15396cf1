package oracle

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
