// Package pve is the environment of the CRM on a node of a Proxmox VE cluster. It implements
// crm.Env over package node.
package pve

import (
	"maps"
	"slices"
	"sync"

	"pveha/crm"
	"pveha/crm/fenceagent"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node"
	"pveha/node/notify"
)

// Config is what the environment needs.
type Config struct {
	node.Config
	// Notify says how people are notified of a fenced node.
	Notify notify.Config
	// OnlyKnownAgents makes a fence device count only once its agent has described itself. A master
	// tries any; a prediction must not rely on one that is not installed, is suspended or has failed its check.
	OnlyKnownAgents bool
}

// CRM is the environment of a cluster resource manager.
type CRM struct {
	*node.Node
	*loadReader
	anyRole       store.Store // for the writes that do not need the manager lock
	manager       *node.Lock
	takeover      *node.Lock
	agents        map[string]*node.Lock // by node
	rules, groups lastLogged
	unconfirmed   unconfirmed
	notifications *notify.Queue
	fenceAgents   fenceagent.Runner
	onlyKnown     bool // see Config.OnlyKnownAgents
	fencing       fencingFiles

	configLockStuck bool // see changeConfig

	mu      sync.Mutex
	members []string // last answer of Members, for Run
}

var (
	_ crm.Env           = (*CRM)(nil)
	_ crm.CommandPoller = (*CRM)(nil)
)

// New returns the environment of a CRM. It changes nothing, so commands can use it to see
// the cluster as the master does. If something is missing, its first use fails.
func New(cfg Config) (*CRM, error) {
	anyRole := cfg.Files
	if cfg.Files != nil {
		cfg.Files = cfg.Files.Under(store.ManagerLock)
	}
	n, err := node.New(cfg.Config, node.CRM)
	if err != nil {
		return nil, err
	}
	c := &CRM{
		Node:          n,
		anyRole:       anyRole,
		manager:       n.Lock(store.ManagerLock, true),
		takeover:      n.Lock(store.TakeoverLock, false),
		agents:        map[string]*node.Lock{},
		onlyKnown:     cfg.OnlyKnownAgents,
		notifications: notify.New(cfg.Notify, n.Log),
	}
	c.loadReader = &loadReader{node: n, figures: &node.UsageLogger{Store: n.Files, Log: n.Log}, members: c.Members}
	return c, nil
}

// Close ends all waits, calls and fence agents, and then the notifications.
func (c *CRM) Close() {
	c.Node.Close()
	c.fenceAgents.Wait()
	c.notifications.Close()
}

// Members returns the nodes of the cluster and which of them are online. The local node
// always is.
func (c *CRM) Members() (map[string]nodestate.Member, error) {
	all, err := c.ClusterMembers()
	if err != nil {
		return nil, err
	}
	members, err := c.membersOf(all)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	c.members = slices.Sorted(maps.Keys(members))
	c.mu.Unlock()
	return members, nil
}

// WriteManagerStatus replaces the status as a whole.
func (c *CRM) WriteManagerStatus(s *ha.ManagerStatus) error {
	defer c.MayHang("the write of the manager status")()
	return c.Files.Write(c.Context(), store.ManagerStatusFile, s.Encode())
}

// Notify notifies the administrators that a node is fenced. It does not wait; a failure is
// logged.
func (c *CRM) Notify(n nodestate.FenceNotification) {
	m := notify.Message{
		Template: nodestate.NotificationTemplate, Severity: "error", Data: n, Fields: n.Fields(),
		Node: n.FailedNode, Summary: n.Prefix + ": " + n.Subject,
	}
	if n.Waiting != nil {
		m.Template, m.Data = noticeTemplate, callForHelp(n)
	}
	c.notifications.Send(m)
}
