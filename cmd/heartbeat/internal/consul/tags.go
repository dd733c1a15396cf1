package consul

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"heartbeat/gossip"
)

// An instance has one map of tags, where Consul has a list of tags and a map of metadata. These keys carry what is not
// a Consul tag. They are stored and gossiped, so they must not change.
const (
	metaPrefix       = "meta."
	checkIDTag       = "consul.check_id"       // of the TTL check, unless it is service:ID
	warningWeightTag = "consul.warning_weight" // unless it equals the weight
)

func isReserved(key string) bool {
	isMeta := strings.HasPrefix(key, metaPrefix) && !strings.Contains(key, "=")
	return isMeta || key == checkIDTag || key == warningWeightTag
}

// joinTags splits KEY=VALUE as a service file does. Where that would lose something, the whole text becomes the key.
func joinTags(list []string, meta map[string]string) (map[string]string, error) {
	list = slices.Compact(slices.Sorted(slices.Values(list)))
	tags, uses := map[string]string{}, map[string]int{}
	for _, tag := range list {
		key, _, _ := strings.Cut(tag, "=")
		uses[key]++
	}
	for _, tag := range list {
		switch key, value, _ := strings.Cut(tag, "="); {
		case tag == "":
		case isReserved(tag):
			return nil, fmt.Errorf("the tag %.64q is reserved; rename it", tag)
		case key == "" || value == "" || uses[key] > 1 || isReserved(key):
			tags[tag] = ""
		default:
			tags[key] = value
		}
	}
	for key, value := range meta {
		if key == "" || strings.Contains(key, "=") {
			return nil, fmt.Errorf("the meta key %.64q is empty or contains =; rename it", key)
		}
		tags[metaPrefix+key] = value
	}
	return tags, nil
}

// splitTags is the inverse of joinTags. The list is sorted, and neither result is nil.
func splitTags(tags map[string]string) (list []string, meta map[string]string) {
	list, meta = []string{}, map[string]string{}
	for key, value := range tags {
		switch {
		case isReserved(key):
			if name, ok := strings.CutPrefix(key, metaPrefix); ok {
				meta[name] = value
			}
		case value == "":
			list = append(list, key)
		default:
			list = append(list, key+"="+value)
		}
	}
	slices.Sort(list)
	return list, meta
}

func checkID(s gossip.Service) string { return cmp.Or(s.Tags[checkIDTag], "service:"+s.ID) }

func warningWeight(s gossip.Service) int {
	if weight, err := strconv.ParseUint(s.Tags[warningWeightTag], 10, 16); err == nil {
		return int(weight)
	}
	return int(s.Weight)
}
