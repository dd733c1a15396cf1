package wire

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
