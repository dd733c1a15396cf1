package session

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
