// Package gossip runs a cluster member inside a Go program. A [Node] joins the cluster through seeds, detects failures
// with SWIM, and provides service discovery, leader election and client sessions. It is safe for concurrent use.
//
// # Run a node
//
// Take a [Config] from [LAN], [WAN] or [Local], then call [Start] and [Node.Join] or [Node.JoinUntil]. To stop, call
// [Node.Leave] and then [Node.Close]. Without Leave, the other members declare the node failed.
//
// # The API by task
//
//   - List the members: [Node.View], [Node.Self]. The types are in package membership.
//   - Follow changes: [Node.Watch], [Watcher], [Event].
//   - Change membership: [Node.UpdateTags], [Node.ForceLeave], [Node.SetSeeds].
//   - Publish a service: [Node.PostService], [Node.ClearService], [Node.DrainServices], [Node.EndServices].
//   - Discover services: [Node.Services], [Services.Of], [Services.For].
//   - Set up leader election: [Node.OpenVoter], [Node.BootstrapVoters], [Node.SetVoters].
//   - Become the leader: [Node.Campaign], [Lead]. To run a job once: [Lead.StartRun].
//   - Track client sessions: [Node.OpenSession], [Node.RenewSessions], [Node.ClaimReleases].
//   - Gossip your own data: [Node.Announce], [Node.Post], [Node.Boards], [Node.AwaitBoard].
//   - Encrypt traffic: [GenerateKey], [NewKeyring], [LoadKeyring], [Config.Keyring].
//   - Keep state across restarts: [Node.Checkpoint], [Node.Resume], [Node.Rejoin], [Node.Stores],
//     [Node.OpenSessionStore].
//   - Monitor: [Node.Info], [Node.Stats], [Node.Problems], [Node.ReportProblems].
//   - Troubleshoot: [Node.Journal], [Node.Case], [Node.AskDigests], [Diagnose].
//   - Read settings by name: [Settings], [Config.Get], [Config.Set].
//   - Test without sockets: [Config.Transport], [Converge].
//
// Package httpapi serves a node over HTTP and has the matching client.
//
// # Terms
//
// A seed is the address of any member. A board is a member's gossiped state, and a slot is one entry of it. A lead is a
// named lease: its holder is the leader, and its term is a fencing token. Voters are the members that replicate the
// leases with Raft. A verdict is the decision that a member has failed, confirmed by other members called witnesses.
package gossip
