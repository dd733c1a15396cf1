package gossip

import "heartbeat/membership"

// Zone returns the instance's value of a tag that says where it runs, such as "zone" or "rack". An instance without
// that tag inherits it from its node, which member looks up; pass View.Member. It is empty if neither has the tag.
func (i Instance) Zone(tag string, member func(name string) (membership.Member, bool)) string {
	if value := i.Tags[tag]; value != "" {
		return value
	}
	node, _ := member(i.Node)
	return node.Tags[tag]
}
