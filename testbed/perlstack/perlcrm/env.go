// Package perlcrm is the CRM of the Perl reference (see package perlstack). [CRM] is the daemon. While it is master,
// a manager goes through the rounds, and steps each service through its states.
package perlcrm

import (
	"fmt"

	"pveha/cfgparse/hacfg"
	"pveha/crm"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// The values that the environments of the product take and return.
type (
	member        = nodestate.Member
	notification  = nodestate.FenceNotification
	nodeEntry     = nodestate.NodeEntry
	serviceEntry  = nodestate.ServiceEntry
	scheduling    = placement.Scheduling
	serviceChange = crm.ServiceChange
)

// Env is everything outside the CRM. Its methods are those of the product's environment.
type Env interface {
	ha.Clock
	ha.Journal
	NodeName() string
	Quorate() bool
	Refresh() bool
	Members() (map[string]member, error)
	NodeRelease(node string) (release.Node, error)
	Notify(n notification)

	ManagerLock() bool
	ReleaseManagerLock() bool
	AgentLock(node string) bool
	OpenWatchdog() (ha.Watchdog, error)

	ReadManagerStatus() (*ha.ManagerStatus, error)
	WriteManagerStatus(s *ha.ManagerStatus) error
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	CommandsPending() (bool, error)
	TakeCommands() (string, error)

	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	UpdateServices(changes map[ha.SID]serviceChange) error
	Rules() (*hacfg.Rules, error)
	WriteRules(r *hacfg.Rules) error
	Groups() (*hacfg.Groups, error)
	DeleteGroups() error
	Scheduling() (scheduling, error)
	RemoveLocks(sid ha.SID, locks []string, node string) (string, error)
	Steal(sid ha.SID, from, to string) error

	BasicServices() (map[ha.SID]usage.Service, error)
	StaticServices() (map[ha.SID]usage.Service, error)
	DynamicServices() (map[ha.SID]usage.Service, error)
	StaticNodes() (map[string]usage.NodeStats, error)
	DynamicNodes() (map[string]usage.NodeStats, error)
}

// logger writes to the journal.
type logger func(level ha.Level, format string, args ...any)

// loggerOf returns a logger for lines about a service, or about none if sid is "".
func loggerOf(j ha.Journal, sid ha.SID) logger {
	return func(level ha.Level, format string, args ...any) {
		j.Log(ha.Entry{Level: level, SID: sid, Text: fmt.Sprintf(format, args...)})
	}
}
