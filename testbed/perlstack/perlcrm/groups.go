package perlcrm

import (
	"errors"
	"fmt"
	"maps"

	"pveha/cfgparse/hacfg"
	"pveha/crm/rules"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/testbed/perlstack"
)

// HA groups are the forerunner of node affinity rules. As long as a cluster has
// groups, every round works with rules made from them. When every node can read
// rules, the master replaces the groups for good.
const (
	groupFirstTry = 3 // rounds until the first try of a new master, for the nodes to settle
	groupRetry    = 6 // rounds between two tries
)

// groupMigration replaces the groups.
type groupMigration struct {
	env      Env
	log      logger
	lock     *perlstack.Lock
	nodes    *nodeStates
	services entries
	wait     int // rounds until the next try
}

// try replaces groups by rules, if there are any and a try is due.
func (g *groupMigration) try() error {
	groups, err := g.env.Groups()
	if err != nil {
		return err
	}
	if len(groups.ByID)+len(groups.Broken) == 0 {
		return nil
	}
	g.wait--
	if g.wait > 0 {
		return nil
	}
	g.wait = groupRetry
	g.log(ha.LevelNotice, "start ha group migration...")
	if err := g.replaceGroups(); err != nil {
		g.log(ha.LevelErr, "abort ha groups migration: %v", err)
		g.log(ha.LevelErr, "ha groups migration failed")
		g.log(ha.LevelNotice, "retry ha groups migration in %d rounds (~ %d seconds)",
			groupRetry, groupRetry*roundTime)
		return nil
	}
	g.log(ha.LevelNotice, "ha groups migration successful")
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
	g.log(ha.LevelNotice, "ha groups migration: migration to rules config successful")

	if err := g.env.UpdateServices(groupChanges(groups, services)); err != nil {
		return err
	}
	g.log(ha.LevelNotice, "ha groups migration: migration to resources config successful")

	if err := g.env.DeleteGroups(); err != nil {
		return err
	}
	g.log(ha.LevelNotice, "ha groups migration: group config deletion successful")
	return nil
}

// writeAffinity sets 'affinity positive' in the rules made from groups, if every node understands it.
func (g *groupMigration) writeAffinity(made []*hacfg.Rule) error {
	nodes, err := g.nodes.releases()
	if err != nil || !nodes.Know(release.Avoidance) {
		return err
	}
	for _, rule := range made {
		rule.Affinity = hacfg.Positive
	}
	return nil
}

// groupChanges removes the group from every service that has one, and keeps the
// group's setting of failback.
func groupChanges(groups *hacfg.Groups, services map[ha.SID]ha.ServiceConfig) map[ha.SID]serviceChange {
	changed := maps.Clone(services)
	rules.FailbackFromGroups(groups, changed)
	changes := map[ha.SID]serviceChange{}
	for sid, cfg := range changed {
		if cfg.Group == "" {
			continue
		}
		change := serviceChange{DeleteGroup: true}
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
	nodes := g.nodes.all()
	if len(nodes) == 0 {
		return errors.New("node list is empty")
	}
	for _, node := range nodes {
		if err := g.nodeReadsRules(node); err != nil {
			return err
		}
		g.lock.Progress()
	}
	return nil
}

func (g *groupMigration) nodeReadsRules(node string) error {
	state := g.nodes.state(node)
	g.log(ha.LevelNotice, "ha groups migration: node '%s' is in state '%s'", node, state)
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
	g.log(ha.LevelNotice, "ha groups migration: lrm '%s' is in state '%s' and mode '%s'",
		node, lrm.State, lrm.Mode)
	idle := lrm.State == ha.LRMWaitForAgentLock && perlstack.ActiveServices(g.services, node) == 0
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
	g.log(ha.LevelNotice, "ha groups migration: node '%s' has version '%s'", node, packages.Manager)
	if knows, _ := packages.Knows(release.Rules); !knows {
		return fmt.Errorf("node '%s' needs at least pve-manager version '%s'", node, release.Rules.Manager)
	}
	return nil
}
