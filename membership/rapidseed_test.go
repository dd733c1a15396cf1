package membership

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
