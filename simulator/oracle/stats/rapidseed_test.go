package stats

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
