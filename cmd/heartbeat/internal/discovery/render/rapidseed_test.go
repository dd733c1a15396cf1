package render

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
