package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/crm/fencecheck"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/store"
)

// deviceReview is the configured devices, and which of them can be used with the agents of this node.
type deviceReview struct {
	fenceagent.Review
	all fence.Config
}

// reviewDevices removes the unusable devices from c.
func reviewDevices(ctx context.Context, q *cli.Query, c *fence.Config) deviceReview {
	describe := func(agent string) (*fenceagent.Metadata, error) { return q.Agents.Describe(ctx, agent) }
	r := deviceReview{fenceagent.Check(c.Devices, describe), *c}
	c.Devices = r.Usable
	return r
}

// unusableDevice is a device that is not used for a node.
type unusableDevice struct {
	Device string `json:"device"`
	Line   int    `json:"line"` // of fence.cfg
	Reason string `json:"reason"`
}

func (u unusableDevice) String() string {
	return fmt.Sprintf("%s: UNUSABLE: line %d: %s", u.Device, u.Line, u.Reason)
}

func (r deviceReview) unusable(node string) (devices []unusableDevice) {
	for _, level := range r.all.Levels(node) {
		if fault := r.Fault(level.Device, node); fault != nil {
			devices = append(devices, unusableDevice{level.Device, fault.Line, fault.Err.Error()})
		}
	}
	return devices
}

// readFenceConfig reads the fencing configuration. If fence.cfg is unusable, it returns the rest
// together with a *hacfg.FenceError.
func readFenceConfig(ctx context.Context, q *cli.Query) (c fence.Config, err error) {
	if c, err = readFenceSettings(ctx, q); err != nil {
		return c, err
	}
	data, err := q.Read(ctx, store.FenceFile)
	if err != nil {
		return c, err
	}
	c.Devices, err = hacfg.ParseFenceStrictly(snapshot.Path(store.FenceFile), data)
	return c, err
}

// readFenceSettings reads the fencing configuration without the devices.
func readFenceSettings(ctx context.Context, q *cli.Query) (c fence.Config, err error) {
	dc, err := snapshot.ReadConfig(ctx, q.Files, store.DatacenterFile, hacfg.ParseDatacenter)
	if err != nil {
		return c, err
	}
	c.Mode = cmp.Or(dc.Fencing, hacfg.FencingWatchdog)
	if c.FenceOptions, err = snapshot.ReadConfig(ctx, q.Files, store.FenceOptionsFile, hacfg.ParseFenceOptions); err != nil {
		return c, err
	}
	data, err := q.Read(ctx, store.CorosyncFile)
	if err != nil {
		return c, err
	}
	c.Corosync = hacfg.ParseCorosync(data)
	return c, nil
}

// partName returns "pdu:2" for a part of a device, and "ipmi" if it is the only one.
func partName(level hacfg.FenceLevel, command hacfg.FenceCommand) string {
	if len(level.Commands) == 1 {
		return level.Device
	}
	return level.Device + ":" + command.Part
}

// fenceTest implements "fence test".
func fenceTest(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	node := p.Get("node")
	if err := q.CheckNode(ctx, node); err != nil {
		return err
	}
	c, err := readFenceConfig(ctx, q)
	if err != nil {
		return err
	}
	unusable := reviewDevices(ctx, q, &c).unusable(node)
	levels := c.Levels(node)
	r := FenceTestReport{Node: node, OK: len(levels) > 0 && len(unusable) == 0, Unusable: unusable}
	out := q.Stdio.Out // a device may be slow, so print each line immediately
	if p.Flag("json") {
		out = io.Discard
	}
	for _, u := range unusable {
		fmt.Fprintln(out, u)
	}
	if len(levels)+len(unusable) == 0 {
		fmt.Fprintf(q.Stdio.Err, "node '%s' has no device in %s\n", node, snapshot.Path(store.FenceFile))
	}
	var parts []testedPart
	for _, level := range levels {
		for _, query := range fencecheck.Queries(node, level) {
			parts = append(parts, testedPart{query, partName(level, query.Command)})
		}
	}
	test, err := newDeviceTest(ctx, q, parts, c.Timeout)
	if err != nil {
		return err
	}
	for _, d := range test.askHere(ctx) {
		fmt.Fprintf(out, "%s: %s\n", d.Device, d.Answer)
		r.Devices = append(r.Devices, d.testedDevice)
		r.OK = r.OK && d.OK
	}
	r.OtherNodesReport = test.askElsewhere(ctx, p)
	r.OK = r.OK && r.passed()
	if err := q.Print(r, ""); err != nil || r.OK {
		return err
	}
	return cli.ExitError(cli.ExitProblem)
}

// FenceTestReport is the output of "fence test --json".
type FenceTestReport struct {
	Node     string           `json:"node"`
	OK       bool             `json:"ok"`
	Devices  []testedDevice   `json:"devices"`
	Unusable []unusableDevice `json:"unusable_devices"`
	OtherNodesReport
}

type testedDevice struct {
	Device string `json:"device"`
	OK     bool   `json:"ok"`
	Answer string `json:"answer"`
}
