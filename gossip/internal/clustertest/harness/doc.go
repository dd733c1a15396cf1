// Package harness runs clusters of gossip.Node for the tests in its sibling directories:
//
//   - detection tests SWIM: probes, verdicts, gossip, healing, and members that run plain memberlist.
//   - lifecycle tests joins, leaves, restarts, and the majority that must survive them.
//   - capabilities tests what is built on the view: services, sessions, leader election, announcements and keys.
//
// Choose a cluster by what the test needs:
//
//   - Start and Cluster run nodes with short intervals, on real sockets or, within InVirtualTime, on a simulated
//     network. Arrive feeds one of them forged messages.
//   - Fleet has the default intervals, and members that come and go. Restarts adds the state that an agent saves.
//   - CutCluster has a node that owns sessions, and Filtered a firewall between the nodes.
//
// A helper belongs here only if several of the packages use it.
package harness
