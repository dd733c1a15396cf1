package cli

// glossaryTopic is `heartbeat help words`, a section of docs/reference/cli.md and a part of
// docs/deciding.md. It has the words that the field uses and a newcomer cannot guess.
const glossaryTopic = `seed         the address of any member, used to join the cluster
accusation   a report that a member answered no probe, direct or indirect, or
             that its host refused a packet
refutation   an accused member's proof that it is alive: a higher incarnation
incarnation  a counter that a member raises when it refutes an accusation
witness      a member chosen to probe an accused member itself
control      another member that a witness probes at the same time. If the
             control is silent too, the witness's result does not count
verdict      a node's decision that a member has failed: enough witnesses got
             no answer from it while their controls answered
probation    flap damping: a member that fails again soon after recovering
             stays failed until nobody has accused it for a while
engine       in journals and metrics, the memberlist library. In the simulator,
             what runs a scenario: virtual time, namespaces or containers
`
