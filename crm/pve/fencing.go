package pve

import (
	"strings"
	"sync/atomic"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node"
)

// fencingFiles are the files of the fencing configuration. Each is parsed, and its problems
// are logged, only when it has changed.
type fencingFiles struct {
	options node.Cached[hacfg.FenceOptions]
	devices node.Cached[*hacfg.Fence]
	state   node.Cached[fencestate.State]

	written *hacfg.Fence // the last fence.cfg, with its unusable devices
	faults  []string     // of these, as they were logged

	usable     *hacfg.Fence // written, without those devices
	reviewedAt ha.Instant   // on the monotonic clock

	latest atomic.Pointer[fence.Config] // for the monitor of the devices
}

// Fencing returns how nodes are fenced. It reads fence.cfg, with its passwords, only if the
// cluster is set to use devices.
func (c *CRM) Fencing() (fence.Config, error) {
	config, err := c.readFencing()
	if err != nil {
		return config, err
	}
	if c.onlyKnown && config.Devices != nil {
		return c.reliableDevices(config)
	}
	c.fencing.latest.Store(&config)
	return config, nil
}

func (c *CRM) readFencing() (config fence.Config, err error) {
	dc, err := c.Datacenter()
	if err != nil {
		return config, err
	}
	config.Mode = dc.Fencing
	if config.Corosync, err = c.Corosync(); err != nil {
		return config, err
	}
	config.FenceOptions, err = c.fencing.options.Read(c.Node, store.FenceOptionsFile, c.parseFenceOptions)
	if err != nil || !config.Mode.UsesDevices() {
		return config, err
	}
	written, err := c.fencing.devices.Read(c.Node, store.FenceFile, c.parseFence)
	if err != nil {
		return config, err
	}
	config.Devices = c.usableDevices(written)
	state, err := c.FenceState()
	config.Wiring = state.Wiring
	return config, err
}

// MembersVersion returns the counter of pmxcfs for changes of the membership.
func (c *CRM) MembersVersion() (fence.MembersVersion, error) {
	v, err := c.Files.Versions(c.Context())
	return fence.MembersVersion{Start: v.StartTime, Changes: v.Members}, err
}

func (c *CRM) parseFenceOptions(raw []byte) hacfg.FenceOptions {
	options, problems := hacfg.ParseFenceOptions(store.FenceOptionsFile, raw)
	c.LogProblems(problems)
	return options
}

func (c *CRM) parseFence(raw []byte) *hacfg.Fence {
	devices, err := hacfg.ParseFenceStrictly(store.FenceFile, raw)
	switch {
	case err != nil:
		c.Logf(ha.LevelErr, "no fence device is used - %s", strings.ReplaceAll(err.Error(), "\n", " "))
	case len(devices.Devices) == 0:
		c.Logf(ha.LevelWarning, "no fence device is used - %s has none", store.FenceFile)
	}
	return devices
}

// StartAgent starts a fence agent. It is killed when the environment is closed.
func (c *CRM) StartAgent(call fence.Call) fence.AgentRun {
	return c.fenceAgents.Start(c.Lifetime(), c.fencing.written, call, c.Wake)
}

// progressFile is the local file with the [fence.Progress].
const progressFile = "fencing-progress.json"

// LoadProgress returns what the previous CRM of this node has observed of the offline nodes.
func (c *CRM) LoadProgress() ([]byte, error) { return c.LocalFiles().LoadLocal(progressFile) }

// SaveProgress keeps that for the next one.
func (c *CRM) SaveProgress(text []byte) { c.LocalFiles().SaveLocal(progressFile, text) }
