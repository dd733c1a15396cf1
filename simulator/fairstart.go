package simulator

import (
	"slices"
	"strings"
)

// startAlike makes all arms join if one must. memberlist cannot be given its member list, and a cluster that has just
// formed under heavy loss can behave differently from a settled one.
//
// It changes nothing if the arms choose their own start. Nor does it with limits on capacity, which would then apply
// during the join and no longer from time 0. Reports compare no time to join in those cases.
func startAlike(exps []*Experiment, arms []Arm) error {
	mustJoin := func(e *Experiment) bool { return e.Scenario.Cluster.Join.Converged && e.Scenario.Cluster.HasLibrary() }
	exempt := slices.ContainsFunc(arms, choosesStart) || slices.ContainsFunc(exps, limitsCapacity)
	if exempt || !slices.ContainsFunc(exps, mustJoin) {
		return nil
	}
	for _, e := range exps {
		if err := e.override([]string{"converged=false"}); err != nil {
			return err
		}
	}
	return nil
}

func choosesStart(a Arm) bool {
	return slices.ContainsFunc(a.Set, func(kv string) bool { return strings.Contains(kv, "converged=") })
}

func limitsCapacity(e *Experiment) bool {
	for _, zone := range e.Scenario.Zones {
		if e.Scenario.UplinkOf(zone) > 0 {
			return true
		}
	}
	return e.Scenario.Cluster.CPU > 0
}
