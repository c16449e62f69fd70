package commands

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"pveha/hactl/cmdline"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
)

// DeviceTestReport is the output of "fence device test --json".
type DeviceTestReport struct {
	OK          bool               `json:"ok"`
	Connections []testedConnection `json:"connections"`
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
	report := DeviceTestReport{OK: len(calls) > 0, Connections: queryConnections(ctx, q, calls, c.Timeout)}
	var text strings.Builder
	var failed []string
	for _, tested := range report.Connections {
		fmt.Fprintf(&text, "%s %s: %s\n", tested.Device, tested.Node, tested.Answer)
		if !tested.OK {
			report.OK = false
			failed = append(failed, tested.Node)
		}
	}
	if err := q.Print(report, text.String()); err != nil || report.OK {
		return err
	}
	if len(calls) == 0 {
		fmt.Fprintf(q.Stdio.Err, "no node is connected to device '%s'\n", p.Get("device"))
	} else {
		fmt.Fprintf(q.Stdio.Err, "the test has failed for %s: check the address, the user name and the password\n", ha.Some(failed, cmdline.MaxListed))
	}
	return cli.ExitError(cli.ExitProblem)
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

// queryConnections makes all calls at once, so that a test takes no longer than its slowest call.
func queryConnections(ctx context.Context, q *cli.Query, calls []fenceconfig.Call, timeout ha.Epoch) []testedConnection {
	results := make([]testedConnection, len(calls))
	var running sync.WaitGroup
	for i, call := range calls {
		result := &results[i]
		result.Node, result.Device = call.Node, call.Part
		if call.Fault != nil {
			result.Answer = "UNUSABLE: " + call.Fault.Error()
			continue
		}
		alive := seemsAlive(ctx, q, call.Node)
		running.Go(func() {
			result.Answer, result.OK = judgeAnswer(q.Agents.Status(ctx, call.Command, timeout), alive)
		})
	}
	running.Wait()
	return results
}
