package agent

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
