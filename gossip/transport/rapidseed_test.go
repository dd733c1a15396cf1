package transport

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
