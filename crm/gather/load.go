package gather

import (
	"fmt"

	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// Stats has the figures of nodes and guests for the schedulers. Guests outside of HA are
// included.
type Stats interface {
	BasicServices() (map[ha.SID]usage.Service, error)
	StaticServices() (map[ha.SID]usage.Service, error)
	DynamicServices() (map[ha.SID]usage.Service, error)
	StaticNodes() (map[string]usage.NodeStats, error)
	DynamicNodes() (map[string]usage.NodeStats, error)
}

// Load reads the figures for a scheduler. If they cannot be read, it reads the guests to be counted.
func Load(src Stats, mode placement.SchedulerMode) (load placement.Load, err error) {
	guests, nodes := src.StaticServices, src.StaticNodes
	if mode == placement.SchedulerDynamic {
		guests, nodes = src.DynamicServices, src.DynamicNodes
	}
	if mode == placement.SchedulerStatic || mode == placement.SchedulerDynamic {
		load.Guests, load.Err = guests()
		if load.Err == nil {
			if load.Nodes, err = nodes(); err == nil {
				return load, nil
			}
			load.Nodes, load.Err = nil, fmt.Errorf("did not get %s node usage information - %w", mode, err)
		}
	}
	load.Guests, err = src.BasicServices()
	return load, err
}
