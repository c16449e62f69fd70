package crm

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/gather"
	"pveha/crm/nodestate"
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// HA groups are the forerunner of node affinity rules. As long as a cluster has
// groups, every round works with rules made from them. When every node can read
// rules, the master replaces the groups for good.
const (
	groupFirstTry = 3 // full rounds until the first try of a new master, for the nodes to settle
	groupRetry    = 6 // full rounds between two tries
)

// groupMigration is what the master remembers between two tries to replace groups.
type groupMigration struct {
	env      Env
	progress func()
	wait     int        // full rounds until the next try
	logged   []ha.Entry // the steps of the last try

	status *ha.ManagerStatus // during a try
	steps  []ha.Entry
}

// logf keeps a step of a try for logTry.
func (g *groupMigration) logf(level ha.Level, format string, args ...any) {
	g.steps = append(g.steps, ha.Entry{Level: level, Text: fmt.Sprintf(format, args...)})
}

// logTry logs the steps of a try, unless they are those of the last one. A cluster
// of Proxmox VE 8 keeps its groups for years, and there is a try every minute.
func (g *groupMigration) logTry() {
	if !slices.Equal(g.steps, g.logged) {
		for _, e := range g.steps {
			g.env.Log(e)
		}
	}
	g.logged, g.steps, g.status = g.steps, nil, nil
}

// try tries to replace groups by rules, if there are any and a try is due.
func (g *groupMigration) try(status *ha.ManagerStatus, extra bool) error {
	groups, err := g.env.Groups()
	if err != nil {
		return err
	}
	if len(groups.ByID)+len(groups.Broken) == 0 || extra {
		return nil
	}
	g.wait--
	if g.wait > 0 {
		return nil
	}
	g.wait, g.status = groupRetry, status
	defer g.logTry()
	g.logf(ha.LevelNotice, "start ha group migration...")
	if err := g.replaceGroups(); err != nil {
		g.logf(ha.LevelErr, "abort ha groups migration: %v", err)
		g.logf(ha.LevelErr, "ha groups migration failed")
		g.logf(ha.LevelNotice, "retry ha groups migration in %d rounds (~ %d seconds)",
			groupRetry, groupRetry*masterRoundTime)
		return nil
	}
	g.logf(ha.LevelNotice, "ha groups migration successful")
	return nil
}

// replaceGroups writes the rules first and deletes the groups last. A failure in
// between leaves both, which changes nothing.
func (g *groupMigration) replaceGroups() error {
	if err := g.canReplaceGroups(); err != nil {
		return err
	}
	services, _, err := g.env.Services()
	if err != nil {
		return err
	}
	groups, err := g.env.Groups()
	if err != nil {
		return err
	}
	rs, err := g.env.Rules()
	if err != nil {
		return err
	}
	made := rules.MigrateGroups(rs, groups, services)
	if err := g.writeAffinity(made); err != nil {
		return err
	}
	if err := g.env.WriteRules(rs); err != nil {
		return err
	}
	g.logf(ha.LevelNotice, "ha groups migration: migration to rules config successful")

	if err := g.env.UpdateServices(groupChanges(groups, services)); err != nil {
		return err
	}
	g.logf(ha.LevelNotice, "ha groups migration: migration to resources config successful")

	if err := g.env.DeleteGroups(); err != nil {
		return err
	}
	g.logf(ha.LevelNotice, "ha groups migration: group config deletion successful")
	return nil
}

// writeAffinity sets 'affinity positive' in the rules made from groups, as the Perl stack
// does, if every node understands it. It is the default, so it may be left out.
func (g *groupMigration) writeAffinity(made []*hacfg.Rule) error {
	releases := gather.Releases(g.env, g.status)
	if releases.Err != nil || !releases.Nodes.Know(release.Avoidance) {
		return releases.Err
	}
	for _, rule := range made {
		rule.Affinity = hacfg.Positive
	}
	return nil
}

// groupChanges removes the group from every service that has one, and keeps the
// group's setting of failback.
func groupChanges(groups *hacfg.Groups, services map[ha.SID]ha.ServiceConfig) map[ha.SID]ServiceChange {
	changed := maps.Clone(services)
	rules.FailbackFromGroups(groups, changed)
	changes := map[ha.SID]ServiceChange{}
	for sid, cfg := range changed {
		if cfg.Group == "" {
			continue
		}
		change := ServiceChange{DeleteGroup: true}
		if !cfg.Failback {
			change.Failback = new(bool)
		}
		changes[sid] = change
	}
	return changes
}

// canReplaceGroups returns an error unless every node is online, has an idle or active
// LRM, and is new enough to read rules.
func (g *groupMigration) canReplaceGroups() error {
	if !g.env.Quorate() {
		return errors.New("cluster is not quorate")
	}
	nodes := nodestate.States(g.status.NodeStatus).Nodes()
	if len(nodes) == 0 {
		return errors.New("node list is empty")
	}
	for _, node := range nodes {
		if err := g.nodeReadsRules(node); err != nil {
			return err
		}
		g.progress()
	}
	return nil
}

func (g *groupMigration) nodeReadsRules(node string) error {
	if node == "" {
		return errors.New("node with empty name")
	}
	state := nodestate.States(g.status.NodeStatus).Of(node)
	g.logf(ha.LevelNotice, "ha groups migration: node '%s' is in state '%s'", node, state)
	if state != ha.NodeOnline {
		return fmt.Errorf("node '%s' is not online", node)
	}
	lrm, err := g.env.ReadLRMStatus(node)
	if err != nil {
		return err
	}
	if lrm.State == "" || lrm.Mode == "" {
		return fmt.Errorf("could not retrieve state for lrm '%s'", node)
	}
	g.logf(ha.LevelNotice, "ha groups migration: lrm '%s' is in state '%s' and mode '%s'",
		node, lrm.State, lrm.Mode)
	idle := lrm.State == ha.LRMWaitForAgentLock && ha.CountActiveServices(g.status.ServiceStatus, node) == 0
	if lrm.State != ha.LRMActive && !idle {
		return fmt.Errorf("lrm '%s' is not in state 'active' or 'idle'", node)
	}
	if lrm.Mode != ha.ModeActive {
		return fmt.Errorf("lrm '%s' is not in mode 'active'", node)
	}
	packages, err := g.env.NodeRelease(node)
	if err != nil {
		return err
	}
	if packages.Manager == "" {
		return fmt.Errorf("could not retrieve version from node '%s'", node)
	}
	g.logf(ha.LevelNotice, "ha groups migration: node '%s' has version '%s'", node, packages.Manager)
	if knows, _ := packages.Knows(release.Rules); !knows {
		return fmt.Errorf("node '%s' needs at least pve-manager version '%s'", node, release.Rules.Manager)
	}
	return nil
}
