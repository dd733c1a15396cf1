package board

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
