package heal

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
