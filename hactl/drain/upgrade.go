package drain

import (
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// maxVersions is how many packages a message names.
const maxVersions = 10

// isDue reports whether a node has a turn in a run with --upgrade.
func (u Updates) isDue() bool { return len(u.Packages) > 0 || u.NeedsReboot }

// objections returns the reasons against the upgrade of a node. tried has the versions on the first node, if this is a later one.
func (u Updates) objections(node, first string, tried map[string]string) (all []Objection) {
	for _, refusal := range u.Refusals {
		all = append(all, objectf(failed, "the upgrade of %s is refused: %s", node, refusal))
	}
	var newer, untried []string
	for _, p := range u.Packages {
		switch version, isInstalled := tried[p.Name]; {
		case first == "", p.To == "", p.To == version:
		case isInstalled:
			newer = append(newer, fmt.Sprintf("%s %s instead of %s", p.Name, p.To, version))
		default:
			untried = append(untried, p.Name+" "+p.To)
		}
	}
	if newer != nil {
		all = append(all, objectf(failed, "%s would get versions that %s has not tried: %s", node, first, ha.Some(newer, maxVersions)).
			named(nameOf(nodeNewer, node)))
	}
	if untried != nil {
		all = append(all, objectf(failed, "%s would get packages that %s lacks, and so has not tried: %s", node, first, ha.Some(untried, maxVersions)).
			named(nameOf(nodeUntried, node)))
	}
	return all
}

// checkUpdates notes what the turn has to install. It reports false if there is no turn, or if that is not known yet.
func (s *step) checkUpdates() bool {
	updates := s.Updates.Value
	if s.await(s.Updates.Err) || s.await(s.Tried.Err) {
		return false
	}
	if !updates.isDue() && s.turn.Boot == "" && len(s.host(s.node).Unconfigured) == 0 {
		if !s.isBlocked() {
			s.say("%s is left alone: it has no updates, and needs no reboot", s.node)
			s.endTurn()
		}
		return false
	}
	s.object(updates.objections(s.node, firstUpdated(s.run.Record), s.Tried.Value.Installed)...)
	if isIncomplete := len(s.turn.Packages) > 0; isIncomplete && s.turn.Boot != "" {
		s.turn.Boot = s.host(s.node).Boot.ID // a boot before the end of the upgrade has not tried it
	}
	s.turn.Packages = updates.Packages
	return true
}

// beginUpgrade enters the phase upgrade. From here on, the node counts as updated.
func (s *step) beginUpgrade() {
	updated := s.markUpdated()
	for _, p := range s.turn.Packages {
		if i := slices.IndexFunc(updated.Packages, func(old record.Package) bool { return old.Name == p.Name }); i >= 0 {
			updated.Packages[i].To = p.To // a second attempt keeps the version from before the first
		} else {
			updated.Packages = append(updated.Packages, p)
		}
	}
	s.turn.Upgrade = fmt.Sprintf("%s-%d", s.run.ID, s.run.LastStep())
	s.enter(record.Upgrading)
	s.act(BeginUpgrade{})
	s.say("%s is being upgraded", s.node)
}

// upgrade waits for apt, which nothing interrupts. The node may leave the cluster meanwhile, as when corosync is restarted.
func (s *step) upgrade() {
	progress := s.Upgrade.Value
	output := strings.Join(progress.Output, " | ")
	switch {
	case s.turn.Upgrade == "": // it has failed, and the run has been resumed or canceled
		s.enter(record.Checking)
	case !s.Online[s.node]:
		s.wait("%s is offline", s.node)
	case s.await(s.Upgrade.Err):
	case progress.State == UpgradeRunning:
		s.object(objectf(working, "apt is running on %s: %s", s.node, output))
	case progress.State == UpgradeSucceeded:
		s.turn.Packages, s.turn.Upgrade = nil, ""
		s.enter(record.Verifying)
		s.say("%s has been upgraded", s.node)
	case progress.State == UpgradeFailed:
		s.turn.Upgrade = ""
		s.object(objectf(failed, "apt has failed on %s, which stays drained: %s (see %s there)", s.node, output, progress.Log))
	case s.elapsed(s.run.stepped) < taskStartup:
		s.wait("the upgrade of %s has not begun yet", s.node)
	case s.ActionErr != nil:
		s.turn.Upgrade = ""
		s.object(objectf(failed, "the upgrade of %s has not begun: %v", s.node, s.ActionErr))
	default: // an earlier driver has died before it could begin it
		s.turn.Upgrade = ""
		s.enter(record.Checking)
	}
}

// checkDpkg fails if the run's own upgrade has left packages half installed, and nobody is repairing them.
func (s *step) checkDpkg() {
	host := s.host(s.node)
	if !s.run.Options.Upgrade || s.run.UpdatedNode(s.node) == nil || len(host.Unconfigured) == 0 {
		return
	}
	for _, o := range host.upgradeActivity(s.node) {
		o.weight, o.unfit = lacking, s.node
		if !host.Upgrading {
			o.weight, o.Text = failed, o.Text+", or install the earlier version"
		}
		if s.object(o) && o.weight == failed {
			s.hasLastingRegression = true
		}
	}
}

// earlierVersions says what the first node had before its upgrade, if it has had one.
func earlierVersions(r *record.Record) []string {
	if len(r.Updated) == 0 {
		return nil
	}
	var versions []string
	for _, p := range r.Updated[0].Packages {
		if p.From != "" {
			versions = append(versions, p.Name+"="+p.From)
		}
	}
	if versions == nil {
		return nil
	}
	return []string{fmt.Sprintf("before its upgrade, %s had %s", r.Updated[0].Node, ha.Some(versions, maxVersions))}
}
