package whatif

import (
	"fmt"
	"slices"

	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/safety"
)

// WithPerlMasters returns a snapshot that assumes that a Perl master is succeeded by another Perl
// master, unless some node runs the pve-ha-go daemons. Its failure reports also say what pve-ha-go
// would do better.
func (s *Model) WithPerlMasters() *Model {
	perl := *s
	perl.fenceConfig.OnlyPerl = s.plainMaster != ""
	for _, lrm := range s.lrms {
		perl.fenceConfig.OnlyPerl = perl.fenceConfig.OnlyPerl && lrm.Daemons() == ""
	}
	return &perl
}

// staysPlain reports whether the simulated master is a Perl master, which does not check whether a
// guest can start on a node.
func (w *world) staysPlain() bool { return w.fenceConfig.OnlyPerl || w.isUp(w.plainMaster) }

// mastersRules returns the rules as the simulated master applies them.
func (w *world) mastersRules() *placement.Rules {
	master := w.Model.status.MasterNode
	lrm := w.Model.lrms[master]
	isOlderRelease := w.isUp(master) && lrm != nil && lrm.Version != "" && !release.AtLeast(lrm.Version, "0.22.0")
	if w.staysPlain() || isOlderRelease {
		return w.compiled.OfOlderMaster()
	}
	return w.compiled
}

// switched returns the snapshot after all nodes have switched to pve-ha-go.
func (s *Model) switched() *Model {
	native, key := *s, ha.LegacyTimeoutKey(ha.DefaultTimeouts)
	native.plainMaster = ""
	native.fenceConfig.OnlyPerl = false
	native.status = s.status.Clone()
	native.lrms = map[string]*ha.LRMStatus{}
	safety.AdoptProtection(native.status, &nodestate.View{Members: s.members, LRMs: s.lrms})
	native.status.Promise, native.status.Watchdog = key, ha.DefaultTimeouts
	for node, lrm := range s.lrms {
		native.lrms[node] = new(*lrm)
		native.lrms[node].Promise, native.lrms[node].Watchdog = key, ha.DefaultTimeouts
	}
	return &native
}

// byPerl adjusts the duration in a failure report for a Perl master, and notes where pve-ha-go
// would do better.
func (s *Model) byPerl(r *Report) error {
	native, err := s.switched().fail(r.Failed, r.storages)
	if err != nil || len(r.Services) == 0 {
		return err
	}
	r.Seconds += fullRound - fencingRound // a Perl master checks the lock only once per full round
	troubled := func(r *Report, sid ha.SID) bool {
		return slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.SID == sid && (p.Kind.Fatal() || p.Kind == Detour) })
	}
	for _, c := range native.Services {
		if troubled(r, c.SID) && !troubled(native, c.SID) && !c.Lost {
			r.note(Better, c.SID, c.To, "only a master of pve-ha-go would choose "+c.To+", where it can start")
		}
	}
	if native.Survived() && native.Seconds < r.Seconds {
		r.note(Better, "", "", fmt.Sprintf("with pve-ha-go on all nodes, the recovery would be over after %d s", native.Seconds))
	}
	return nil
}
