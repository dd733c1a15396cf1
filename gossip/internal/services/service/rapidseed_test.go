package service

import "heartbeat/simulator/testtier"

func init() { testtier.FixPropertySeed() }
