package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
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
	levels, alive := c.Levels(node), seemsAlive(ctx, q, node)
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
	for _, level := range levels {
		for _, command := range level.Commands {
			d := testedDevice{Device: partName(level, command)}
			d.Answer, d.OK = judgeAnswer(q.Agents.Status(ctx, command, c.Timeout), alive)
			fmt.Fprintf(out, "%s: %s\n", d.Device, d.Answer)
			r.Devices, r.OK = append(r.Devices, d), r.OK && d.OK
		}
	}
	if err := q.Print(r, ""); err != nil || r.OK {
		return err
	}
	return cli.ExitError(cli.ExitProblem)
}

// judgeAnswer describes what a device has said about a node, and reports whether the device has passed the test.
func judgeAnswer(answer fence.Answer, alive bool) (text string, ok bool) {
	switch {
	case answer.Err != nil:
		return "FAILED: " + answer.Err.Error(), false
	case (answer.Off || answer.SeemsOff) && alive:
		return "WRONG: off, but the node is running: check address and plug", false
	case answer.Off:
		return "off", true
	case answer.SeemsOff:
		return "off (not conclusive: this agent also reports it for other states)", true
	}
	return "on", true
}

// FenceTestReport is the output of "fence test --json".
type FenceTestReport struct {
	Node     string           `json:"node"`
	OK       bool             `json:"ok"`
	Devices  []testedDevice   `json:"devices"`
	Unusable []unusableDevice `json:"unusable_devices"`
}

type testedDevice struct {
	Device string `json:"device"`
	OK     bool   `json:"ok"`
	Answer string `json:"answer"`
}

// seemsAlive reports whether a node is this one, or its LRM has just written its status.
func seemsAlive(ctx context.Context, q *cli.Query, node string) bool {
	lrm, err := q.Quietly().LRMStatus(ctx, node)
	return node == q.Host.Node() || err == nil && snapshot.Freshness(q.Clock.Now(), lrm.Timestamp) != snapshot.OldStatus
}
