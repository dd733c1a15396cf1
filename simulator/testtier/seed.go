package testtier

import (
	"flag"
	"os"
)

// FixPropertySeed makes 1 the default seed of a package's property tests (pgregory.net/rapid), so that a plain `go
// test` always tries the same cases. Call it from an init function. RAPID_SEED and -rapid.seed override it, and 0 draws
// a new seed.
func FixPropertySeed() {
	if seed := flag.Lookup("rapid.seed"); seed != nil && os.Getenv("RAPID_SEED") == "" {
		_ = seed.Value.Set("1") // the number is valid
	}
}
