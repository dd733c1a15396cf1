package setting

import (
	"fmt"
	"strings"
)

// removed has the upgrade step for each setting that no longer exists.
var removed = map[string]string{
	"verdict.witnesses":    "delete it",
	"verdict.quorum":       "delete it",
	"verdict.controls":     "delete it",
	"verdict.patience":     "delete it, and set verdict.silence to its value if that is longer",
	"verdict.patience_max": "delete it",
}

// Removed returns an error with the upgrade step if name is the key or the environment variable of a removed setting.
// Ask it before suggesting a similar name: a removed setting is no misspelling.
func Removed(name string) error {
	for key, step := range removed {
		if strings.EqualFold(name, key) || name == (Of[struct{}]{Key: key}).Env() {
			return fmt.Errorf("the setting %s was removed: %s", key, step)
		}
	}
	return nil
}
