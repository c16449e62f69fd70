package gather

import (
	"pveha/cfgparse/hacfg"
	"pveha/crm/decide"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

// ConfigReader reads the configuration. Rules and groups belong to the caller.
type ConfigReader interface {
	Stats
	Services() (map[ha.SID]ha.ServiceConfig, string, error)
	Rules() (*hacfg.Rules, error)
	Groups() (*hacfg.Groups, error)
}

// Config reads services, rules and load. It compiles the rules only when something has changed that they
// depend on.
type Config struct {
	rules   *placement.Rules
	digests digests
	stale   bool
}

// digests identify the configuration that the rules were compiled from.
type digests struct{ rules, groups, services string }

// Expire makes the next call of Read compile the rules, as after a change of the nodes.
func (c *Config) Expire() { c.stale = true }

// Read adds to inputs that have their status and their scheduling.
func (c *Config) Read(src ConfigReader, in *decide.Inputs) error {
	services, digest, err := src.Services()
	if err != nil {
		return err
	}
	groups, err := src.Groups()
	if err != nil {
		return err
	}
	if in.Load, err = Load(src, in.Scheduling.Mode); err != nil {
		return err
	}
	rules, err := src.Rules()
	if err != nil {
		return err
	}
	in.Services = placement.WithGroups(services, groups)
	now := digests{rules.Digest, groups.Digest, digest}
	in.Compiled = c.rules == nil || now != c.digests || c.stale
	if in.Compiled {
		in.NewRules = c.rules != nil && (now.rules != c.digests.rules || now.groups != c.digests.groups)
		*c = Config{rules: placement.Compile(rules, groups, in.Services, nodestate.States(in.Status.NodeStatus).Nodes()), digests: now}
	}
	in.Rules = c.rules
	return nil
}
