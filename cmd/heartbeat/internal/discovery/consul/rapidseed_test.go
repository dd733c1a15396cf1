package consul

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
