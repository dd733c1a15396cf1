// Package memberlist has the API of github.com/hashicorp/memberlist, with heartbeat's failure detection and healing. A
// program switches by changing its import path. docs/go/memberlist.md lists what differs.
//
// The package runs upstream memberlist inside, and every upstream type but [Memberlist] is an alias. Metadata, user
// messages, push/pull state and ack payloads carry only the program's bytes. The detector's messages travel in acks
// with sequence number 0, which upstream drops silently, so a cluster can switch node by node, and back.
//
// [CreateWithOptions], [Memberlist.Departure], [Memberlist.Forget], [Memberlist.Stats] and [Intercept] are additions.
package memberlist
