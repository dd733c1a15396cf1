package usertext

import (
	"fmt"
	"strings"
)

// TagList converts a list of service tags to a map. An item is KEY=VALUE, or a key with an empty value.
func TagList(items []string) (map[string]string, error) {
	tags := make(map[string]string, len(items))
	for _, item := range items {
		key, value, _ := strings.Cut(item, "=")
		if first, twice := tags[key]; twice && first != value {
			return nil, fmt.Errorf("tag %.64q is listed with two different values; give each its own key", key)
		}
		tags[key] = value
	}
	return tags, nil
}
