package oracle

import "bytes"

// NodeSet has one character for each node from n1 up to its last member: x for a member, and otherwise a dot.
type NodeSet string

// Nodes returns the indexes of the members in ascending order.
func (s NodeSet) Nodes() (nodes []int) {
	for node, mark := range s {
		if mark == 'x' {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (s *NodeSet) add(node int) {
	if node < len(*s) && (*s)[node] == 'x' {
		return
	}
	marks := bytes.Repeat([]byte{'.'}, max(len(*s), node+1))
	copy(marks, *s)
	marks[node] = 'x'
	*s = NodeSet(marks)
}
