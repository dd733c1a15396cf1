package setting

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"heartbeat/gossip/usertext"
)

// Tags are key=value pairs, separated by commas.
type Tags map[string]string

func (t *Tags) String() string {
	pairs := make([]string, 0, len(*t))
	for k, v := range *t {
		pairs = append(pairs, k+"="+v)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}

// Set replaces all tags.
func (t *Tags) Set(text string) error {
	m, err := ParseTags(splitPairs(text))
	if err == nil {
		*t = m
	}
	return err
}

// plainPair is a tag that cannot be the rest of the value before it.
var plainPair = usertext.Pattern(`^[\w.-]+=[\w.-]*$`)

// splitPairs splits at commas, and at semicolons and spaces where only plain pairs
// stand between them: role=web;rack=1 are two tags, and url=jdbc:x://h;user=a is one.
func splitPairs(text string) []string {
	var pairs []string
	for part := range strings.SplitSeq(text, ",") {
		words := usertext.List(part)
		if len(words) == 0 {
			continue
		}
		if _, err := ParseTags(words); err != nil || slices.ContainsFunc(words, func(word string) bool { return !plainPair().MatchString(word) }) {
			words = []string{strings.TrimSpace(part)}
		}
		pairs = append(pairs, words...)
	}
	return pairs
}

// ParseTags reads "key=value" pairs. An empty value is allowed, a key twice is
// not.
func ParseTags(pairs []string) (map[string]string, error) {
	m := make(map[string]string, len(pairs))
	for _, pair := range pairs {
		k, v, ok := strings.Cut(pair, "=")
		if !ok || k == "" {
			return nil, fmt.Errorf("tag %q is not of the form key=value", pair)
		}
		if _, twice := m[k]; twice {
			return nil, fmt.Errorf("tag %q is given twice", k)
		}
		m[k] = v
	}
	return m, nil
}

// Networks are prefixes such as 10.0.0.0/8, separated by commas.
type Networks []netip.Prefix

func (n *Networks) String() string {
	parts := make([]string, len(*n))
	for i, p := range *n {
		parts[i] = p.String()
	}
	return strings.Join(parts, ",")
}

// Set replaces all networks.
func (n *Networks) Set(text string) error {
	var list []netip.Prefix
	for _, part := range usertext.List(text) {
		p, err := netip.ParsePrefix(part)
		if err != nil {
			return fmt.Errorf("%q is not a network such as 10.0.0.0/8 or fd00::/8", part)
		}
		if p.Addr().Is4In6() && p.Bits() >= 96 { // members' addresses are compared in their short form
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		list = append(list, p.Masked())
	}
	*n = list
	return nil
}
