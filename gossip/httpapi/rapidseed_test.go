package httpapi

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
