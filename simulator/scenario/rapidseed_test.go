package scenario

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
