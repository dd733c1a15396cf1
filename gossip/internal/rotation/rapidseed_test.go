package rotation

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
