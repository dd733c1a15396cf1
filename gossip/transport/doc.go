// Package transport carries a node's packets and streams over UDP and TCP, with bounded memory. [Transport] implements
// memberlist.NodeAwareTransport, so memberlist never opens a socket itself.
//
// # Inbound packets
//
// One goroutine reads up to 16 packets per system call (recvmmsg). It copies each into its own buffer, because
// memberlist may retain slices of it, and passes it through these stages:
//
//  1. The label check drops packets from other clusters before memberlist would log them.
//  2. The guard decompresses the packet, to at most 64 KiB, so that no compression bomb reaches memberlist.
//  3. The tap inspects it: see [Transport.SetInbound].
//  4. The queue behind PacketCh holds at most 1024 packets and 8 MiB. When it is full, the new packet is dropped.
//
// That goroutine never blocks on a consumer, so it keeps draining the kernel's buffer.
//
// # Outbound packets
//
// The address is looked up in a bounded cache and parsed on a miss. A failure in the network or on this host counts as
// a lost packet, not an error: see [Transport.WriteTo].
//
// # Inbound streams
//
//  1. Admission. At most MaxStreams inbound streams are open. At the limit, a new stream replaces the longest-waiting
//     stream of the address that has the most, so one peer cannot lock out the others. See gate.
//  2. Header. A goroutine waits at most 5 s for the label, the message type and the announced size. A foreign label, a
//     size over MaxMembers or MaxUserState, or an unknown type gets an error message, which a joining memberlist
//     prints, and the stream is closed. Members may send as much user state as memberlist allows, unless MaxUserState
//     is set. A TLS handshake goes to the handler of [Transport.SetTLS] instead, if there is one.
//  3. Memory. Each stream reserves what memberlist will allocate for it, at least 96 KiB, from a fixed budget: 8 MiB
//     for small streams such as joins and pings, and 7 MiB for large ones. At most 85 small streams are therefore
//     decoded at once, below memberlist's limit of 128 push/pulls. A thousand nodes that join through one seed wait
//     here briefly instead of being rejected.
//  4. memberlist. A stream from StreamCh ends after the announced number of bytes, or at a member field of more than 4
//     KiB. It may stall for at most 3 s, and has a final deadline that SetDeadline cannot extend. Compressed streams
//     are decompressed incrementally, in 20 KiB of memory each, which avoids memberlist's own allocation of up to 40
//     MiB.
//
// Responses on outbound streams pass the same guard and size limits. They do not wait for the memory budget, because
// this node controls how many it opens.
//
// The same limits apply to an authenticated but hostile member. Without encryption, anyone who reaches the port can act
// as a member.
package transport
