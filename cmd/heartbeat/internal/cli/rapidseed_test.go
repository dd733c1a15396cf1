package cli

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
