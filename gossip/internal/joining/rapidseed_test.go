package joining

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
