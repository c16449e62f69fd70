package commands

import (
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// SwitchOff says whether a node can be switched off once its maintenance has moved what it can.
type SwitchOff struct {
	Possible bool     `json:"possible"`
	Reasons  []string `json:"reasons"`    // against it
	Outside  []ha.SID `json:"outside_ha"` // the guests that run on the node, and that no maintenance moves
	Summary  string   `json:"summary"`    // the verdict, without the reasons
}

// newSwitchOff adds the guests that would stay on the node to the reasons why the cluster cannot do without it.
func newSwitchOff(s *snapshot.Snapshot, report *whatif.Report, outside whatif.Unmanaged, downtime *Downtime) *SwitchOff {
	node := report.Failed[0]
	if !s.Online[node] {
		return &SwitchOff{Reasons: []string{node + " is offline"}, Summary: fmt.Sprintf("What runs on %s is not known.", node)}
	}
	leaving, staying := splitServices(s, report)
	if isShutDown(s) {
		return switchOffAfterShutdown(node, slices.Concat(leaving, staying), outside)
	}
	verdict := &SwitchOff{Reasons: slices.Clone(downtime.Reasons), Outside: outside.Running}
	verdict.object(staying, "HA does not move %s")
	verdict.object(outside.Running, "still running there, outside HA: %s")
	verdict.object(outside.Unreported, "it is not known whether these run, outside HA: %s")
	verdict.Possible = len(verdict.Reasons) == 0
	switch {
	case !verdict.Possible:
		verdict.Summary = node + " must not be switched off."
	case len(leaving) > 0:
		verdict.Summary = platform.Sprintf("%s can be switched off once its {guests} have left.", node)
	default:
		verdict.Summary = node + " can be switched off."
	}
	return verdict
}

// switchOffAfterShutdown is the verdict in a cluster that is shut down. All nodes are meant to go, so none is needed for the
// quorum or for a storage.
func switchOffAfterShutdown(node string, services []ha.SID, outside whatif.Unmanaged) *SwitchOff {
	summary := fmt.Sprintf("The cluster is shut down, and %s can be switched off.", node)
	if left := slices.Concat(services, outside.Running, outside.Unreported); len(left) > 0 {
		summary += fmt.Sprintf(" Shut it down properly, because %s may still run there.", snapshot.SomeOf(left))
	}
	return &SwitchOff{Possible: true, Outside: outside.Running, Summary: summary}
}

// object adds a reason about some guests, if there are any.
func (v *SwitchOff) object(sids []ha.SID, format string) {
	if len(sids) > 0 {
		v.Reasons = append(v.Reasons, fmt.Sprintf(format, snapshot.SomeOf(sids)))
	}
}

// splitServices returns the services that may be running on the node of a maintenance: those that it would move, and the others.
func splitServices(s *snapshot.Snapshot, report *whatif.Report) (leaving, staying []ha.SID) {
	node := report.Failed[0]
	moves := map[ha.SID]bool{}
	for _, change := range report.Services {
		moves[change.SID] = change.To != "" && change.To != node
	}
	for _, service := range s.ServiceList() {
		state := service.Status.State
		switch {
		case service.Status.Node != node, state == ha.Stopped:
		case moves[service.SID], state == ha.RequestStop:
			leaving = append(leaving, service.SID)
		default:
			staying = append(staying, service.SID)
		}
	}
	return leaving, staying
}

func (v *SwitchOff) addTo(p *cmdline.Page, _ *whatif.Report) {
	if v.Possible {
		p.WriteString("\n")
		p.Say("%s", v.Summary)
		return
	}
	p.List(strings.TrimSuffix(v.Summary, "."), v.Reasons)
}
