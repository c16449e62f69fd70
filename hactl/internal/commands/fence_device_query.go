package commands

import (
	"context"
	"fmt"

	"pveha/crm/fencecheck"
	"pveha/hactl/cmdline"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
)

// DeviceTestReport is the output of "fence device test --json".
type DeviceTestReport struct {
	OK          bool               `json:"ok"`
	Connections []testedConnection `json:"connections"`
	OtherNodesReport
}

type testedConnection struct {
	Node string `json:"node"`
	testedDevice
}

// testDevice implements "fence device test".
func testDevice(ctx context.Context, q *cli.Query, p cmdline.Params) error {
	calls, err := plannedCalls(ctx, q, p)
	if err != nil {
		return err
	}
	c, err := readFenceSettings(ctx, q.Quietly())
	if err != nil {
		return err
	}
	test, err := newDeviceTest(ctx, q, usableParts(calls), c.Timeout)
	if err != nil {
		return err
	}
	report := DeviceTestReport{Connections: withUnusable(calls, test.askHere(ctx))}
	var failed []string
	for _, tested := range report.Connections {
		if q.Answer.Format == cmdline.Text {
			fmt.Fprintf(q.Stdio.Out, "%s %s: %s\n", tested.Device, tested.Node, tested.Answer)
		}
		if !tested.OK {
			failed = append(failed, tested.Node)
		}
	}
	report.OtherNodesReport = test.askElsewhere(ctx, p)
	report.OK = len(calls) > 0 && len(failed) == 0 && report.passed()
	if err := q.Print(report, ""); err != nil || report.OK {
		return err
	}
	switch {
	case len(calls) == 0:
		fmt.Fprintf(q.Stdio.Err, "no node is connected to device '%s'\n", p.Get("device"))
	case len(failed) == 0:
		fmt.Fprintln(q.Stdio.Err, "the device works from this node, but not from all: check the agent and the network there")
	default:
		fmt.Fprintf(q.Stdio.Err, "the test has failed for %s: %s\n", ha.Some(failed, cmdline.MaxListed), testHint(ctx, q, calls[0].Command.Agent))
	}
	return cli.ExitError(cli.ExitProblem)
}

// testHint says what to check after a failed test.
func testHint(ctx context.Context, q *cli.Query, agent string) string {
	meta, err := q.Agents.Describe(ctx, agent)
	if err != nil {
		return "check the agent"
	}
	return meta.TestHint()
}

// plannedCalls returns the calls of the agent with the settings of a test.
func plannedCalls(ctx context.Context, q *cli.Query, p cmdline.Params) ([]fenceconfig.Call, error) {
	change, err := readDeviceChange(ctx, q.Stdio, p)
	if err != nil {
		return nil, err
	}
	draft, err := draftDevices(ctx, q, p)
	if err != nil {
		return nil, err
	}
	if err := draft.Apply(change); err != nil {
		return nil, asUsageError(err)
	}
	return draft.Calls(change.Name)
}

// usableParts returns the calls that the master would make.
func usableParts(calls []fenceconfig.Call) (parts []testedPart) {
	for _, call := range calls {
		if call.Fault == nil {
			parts = append(parts, testedPart{fencecheck.Query{Node: call.Node, Command: call.Command}, call.Part})
		}
	}
	return parts
}

// withUnusable returns a result for each call, given those for [usableParts].
func withUnusable(calls []fenceconfig.Call, answered []testedConnection) (all []testedConnection) {
	for _, call := range calls {
		if call.Fault != nil {
			all = append(all, testedConnection{call.Node, testedDevice{Device: call.Part, Answer: "UNUSABLE: " + call.Fault.Error()}})
			continue
		}
		all = append(all, answered[0])
		answered = answered[1:]
	}
	return all
}
