// Package lead decides which one of many nodes has a lead: something of which there may be one only. A few members, the voters, agree on a table of who has what
// (etcd's raft does that) and a holder counts for itself how long its lease lasts.
//
//   - table.go is what the voters agree on, without a clock.
//   - record.go adds job runs and the eligible set to it, and seal.go keeps earlier releases away from them.
//   - schedule.go refuses runs that are too early or too old.
//   - voter.go keeps it with the others, store.go on disk. pace.go sets Raft's tick.
//   - grant.go decides who gets a lead and when, and list.go reports on that.
//   - forward.go and slowdisk.go keep one bad link or disk from stalling it.
//   - holder.go is the side of whoever wants or has a lead. fence.go tracks the leaders that must be fenced.
//   - arrange.go founds the voters and changes them. directory.go chooses among several groups of voters.
//
// Nothing here reads a clock or sends anything: whoever drives it passes the time of package clock and carries letters. Two nodes hold one lead at the same time only if
// one of these rules is broken, which tests take out one after the other:
//
//   - A holder counts from when it asked, not from when it was answered.
//   - It takes 99 % of a lease, and the others let 102 % pass, for clocks do not run alike.
//   - A voter that joins lets a lease pass before it gives away a lead of which it has heard nothing.
//     In a new group, that is the longest lease of any other group that a node has reported.
//   - Each attempt to get a lead has a number of its own, so that a late answer to an earlier one means nothing.
//   - Who takes a lead names the renewal that it saw run out; if there was another one since, it gets nothing.
//   - A renewal with a shorter lease does not shorten the wait for an earlier grant.
//   - What a voter has promised is on disk before anybody hears of it.
package lead
