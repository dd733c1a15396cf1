package consul

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"heartbeat/gossip"
)

// An instance has one map of tags, where Consul has a list of tags and a map of metadata. These keys carry what is not
// a Consul tag. They are stored and gossiped, so they must not change.
const (
	metaPrefix       = "meta."
	checkIDTag       = "consul.check_id"        // of the main check, unless it is service:ID
	addressPrefix    = "consul.tagged_address." // followed by its name; the value is "ADDRESS PORT"
	warningWeightTag = "consul.warning_weight"  // unless it equals the weight
)

func isReserved(key string) bool {
	hasPrefix := strings.HasPrefix(key, metaPrefix) || strings.HasPrefix(key, addressPrefix)
	return hasPrefix && !strings.Contains(key, "=") || key == checkIDTag || key == warningWeightTag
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

type taggedAddress struct {
	Address string
	Port    uint16
}

// readTaggedAddresses stores them in tags.
func readTaggedAddresses(o *object, tags map[string]string) {
	for _, all := range o.objects("tagged_addresses") {
		for _, key := range slices.Sorted(maps.Keys(all.fields)) {
			name := all.fields[key].key
			for _, one := range all.objects(key) {
				address, port := one.text("address"), one.number("port")
				if _, twice := tags[addressPrefix+name]; twice || name == "" || strings.Contains(name, "=") {
					o.failf("%s%.64q is given twice, is empty or contains =; rename it", all.path, name)
				} else if port < 0 || port > 65535 {
					o.failf("%sport must be 0 to 65535", one.path)
				}
				tags[addressPrefix+name] = address + " " + strconv.Itoa(port)
			}
		}
	}
}

// taggedAddresses includes the two that Consul derives from an instance's IP address.
func taggedAddresses(s gossip.Service) map[string]taggedAddress {
	all := map[string]taggedAddress{}
	if family := "_ipv6"; s.Addr.IsValid() {
		if s.Addr.Is4() {
			family = "_ipv4"
		}
		own := taggedAddress{s.Addr.String(), s.Port}
		all["lan"+family], all["wan"+family] = own, own
	}
	for key, value := range s.Tags {
		if name, ok := strings.CutPrefix(key, addressPrefix); ok && isReserved(key) {
			address, digits, _ := strings.CutLast(value, " ")
			if port, err := strconv.ParseUint(digits, 10, 16); err == nil {
				all[name] = taggedAddress{address, uint16(port)}
			} else { // a service file may omit the port
				all[name] = taggedAddress{value, s.Port}
			}
		}
	}
	return all
}

func warningWeight(s gossip.Service) int {
	if weight, err := strconv.ParseUint(s.Tags[warningWeightTag], 10, 16); err == nil {
		return int(weight)
	}
	return int(s.Weight)
}
