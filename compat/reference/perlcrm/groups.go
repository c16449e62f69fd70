package perlcrm

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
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
	wait int        // full rounds until the next try
	log  []ha.Entry // of the last try
}

// logGroups logs a step of a try, or keeps it for logGroupTry.
func (r *round) logGroups(level ha.Level, format string, args ...any) {
	e := ha.Entry{Level: level, Text: fmt.Sprintf(format, args...)}
	if r.native() {
		r.groupLog = append(r.groupLog, e)
		return
	}
	r.env.Log(e)
}

// logGroupTry logs the steps of a try, unless they are those of the last one. A cluster
// of Proxmox VE 8 keeps its groups for years, and there is a try every minute.
func (r *round) logGroupTry() {
	if !slices.Equal(r.groupLog, r.groups.log) {
		for _, e := range r.groupLog {
			r.env.Log(e)
		}
	}
	r.groups.log = r.groupLog
}

// migrateGroups tries to replace groups by rules, if there are any and a try is due.
func (r *round) migrateGroups() error {
	groups, err := r.env.Groups()
	if err != nil {
		return err
	}
	if len(groups.ByID)+len(groups.Broken) == 0 || r.extra {
		return nil
	}
	if r.groups.wait--; r.groups.wait > 0 {
		return nil
	}
	r.groups.wait = groupRetry
	defer r.logGroupTry()
	r.logGroups(ha.LevelNotice, "start ha group migration...")
	if err := r.replaceGroups(); err != nil {
		r.logGroups(ha.LevelErr, "abort ha groups migration: %v", err)
		r.logGroups(ha.LevelErr, "ha groups migration failed")
		r.logGroups(ha.LevelNotice, "retry ha groups migration in %d rounds (~ %d seconds)",
			groupRetry, groupRetry*masterRoundTime)
		return nil
	}
	r.logGroups(ha.LevelNotice, "ha groups migration successful")
	return nil
}

// replaceGroups writes the rules first and deletes the groups last. A failure in
// between leaves both, which changes nothing.
func (r *round) replaceGroups() error {
	if err := r.canReplaceGroups(); err != nil {
		return err
	}
	services, _, err := r.env.Services()
	if err != nil {
		return err
	}
	groups, err := r.env.Groups()
	if err != nil {
		return err
	}
	rs, err := r.env.Rules()
	if err != nil {
		return err
	}
	made := rules.MigrateGroups(rs, groups, services)
	if err := r.writeAffinity(made); err != nil {
		return err
	}
	if err := r.env.WriteRules(rs); err != nil {
		return err
	}
	r.logGroups(ha.LevelNotice, "ha groups migration: migration to rules config successful")

	if err := r.env.UpdateServices(groupChanges(groups, services)); err != nil {
		return err
	}
	r.logGroups(ha.LevelNotice, "ha groups migration: migration to resources config successful")

	if err := r.env.DeleteGroups(); err != nil {
		return err
	}
	r.logGroups(ha.LevelNotice, "ha groups migration: group config deletion successful")
	return nil
}

// writeAffinity sets 'affinity positive' in the rules made from groups, as the Perl stack
// does, if every node understands it. It is the default, so it may be left out.
func (r *round) writeAffinity(made []*hacfg.Rule) error {
	nodes, err := r.releases()
	if err != nil || !nodes.Know(release.Avoidance) {
		return err
	}
	for _, rule := range made {
		rule.Affinity = hacfg.Positive
	}
	return nil
}

// releases returns what is known of the packages of all nodes.
func (r *round) releases() (release.Cluster, error) {
	nodes := release.Cluster{}
	for _, node := range r.nodes.Nodes() {
		packages, err := r.env.NodeRelease(node)
		if err != nil {
			return nil, err
		}
		nodes[node] = packages
	}
	r.inputs.Releases = nodes
	return nodes, nil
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
func (r *round) canReplaceGroups() error {
	if !r.env.Quorate() {
		return errors.New("cluster is not quorate")
	}
	nodes := r.nodes.Nodes()
	if len(nodes) == 0 {
		return errors.New("node list is empty")
	}
	for _, node := range nodes {
		if err := r.nodeReadsRules(node); err != nil {
			return err
		}
		r.lock.Progress()
	}
	return nil
}

func (r *round) nodeReadsRules(node string) error {
	if node == "" {
		return errors.New("node with empty name")
	}
	state := r.nodes.State(node)
	r.logGroups(ha.LevelNotice, "ha groups migration: node '%s' is in state '%s'", node, state)
	if state != ha.NodeOnline {
		return fmt.Errorf("node '%s' is not online", node)
	}
	lrm, err := r.env.ReadLRMStatus(node)
	if err != nil {
		return err
	}
	if lrm.State == "" || lrm.Mode == "" {
		return fmt.Errorf("could not retrieve state for lrm '%s'", node)
	}
	r.logGroups(ha.LevelNotice, "ha groups migration: lrm '%s' is in state '%s' and mode '%s'",
		node, lrm.State, lrm.Mode)
	idle := lrm.State == ha.LRMWaitForAgentLock && ha.CountActiveServices(r.services, node) == 0
	if lrm.State != ha.LRMActive && !idle {
		return fmt.Errorf("lrm '%s' is not in state 'active' or 'idle'", node)
	}
	if lrm.Mode != ha.ModeActive {
		return fmt.Errorf("lrm '%s' is not in mode 'active'", node)
	}
	packages, err := r.env.NodeRelease(node)
	if err != nil {
		return err
	}
	if packages.Manager == "" {
		return fmt.Errorf("could not retrieve version from node '%s'", node)
	}
	r.logGroups(ha.LevelNotice, "ha groups migration: node '%s' has version '%s'", node, packages.Manager)
	if knows, _ := packages.Knows(release.Rules); !knows {
		return fmt.Errorf("node '%s' needs at least pve-manager version '%s'", node, release.Rules.Manager)
	}
	return nil
}
