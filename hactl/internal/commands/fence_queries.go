package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencecheck"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/store"
)

var localTestOption = cmdline.Option{Name: "local", Kind: cmdline.Boolean, Help: "Ask only from this node, and not from the others too."}

// testedPart is one part of a device for one node.
type testedPart struct {
	fencecheck.Query

	name string
}

// OtherNodesReport is the part of a test that has run on the other nodes.
type OtherNodesReport struct {
	Elsewhere  []remoteAnswer `json:"elsewhere,omitempty"`
	NotChecked []skippedNode  `json:"not_checked,omitempty"`
}

type remoteAnswer struct {
	From string `json:"from"`
	testedConnection
}

type skippedNode struct {
	From   string `json:"from"`
	Reason string `json:"reason"`
}

// passed reports whether no node has had a wrong answer. One that could not be asked is no failure.
func (r OtherNodesReport) passed() bool {
	return !slices.ContainsFunc(r.Elsewhere, func(a remoteAnswer) bool { return !a.OK })
}

// deviceTest asks parts of devices from this node, and then from each other node that could become master.
type deviceTest struct {
	*cli.Query

	parts   []testedPart
	batch   fencecheck.Batch
	online  map[string]bool
	running map[string]bool // the nodes whose devices must say "on"
	saved   *hacfg.Fence
	inUse   bool // the fencing mode uses devices
}

func newDeviceTest(ctx context.Context, q *cli.Query, parts []testedPart, timeout ha.Seconds) (*deviceTest, error) {
	online, err := q.Members(ctx)
	if err != nil {
		return nil, err
	}
	t := &deviceTest{Query: q, parts: parts, batch: fencecheck.Batch{Timeout: timeout}, online: online, running: map[string]bool{}}
	for _, part := range parts {
		t.running[part.Node] = seemsAlive(ctx, q, part.Node)
	}
	if config, err := readFenceConfig(ctx, q.Quietly()); err == nil {
		t.saved = config.Devices
		t.inUse = config.Mode.UsesDevices()
	}
	return t, nil
}

// seemsAlive reports whether a node is this one, or its LRM has just written its status.
func seemsAlive(ctx context.Context, q *cli.Query, node string) bool {
	lrm, err := q.Quietly().LRMStatus(ctx, node)
	return node == q.Host.Node() || err == nil && snapshot.Freshness(q.Clock.Now(), lrm.Timestamp) != snapshot.OldStatus
}

func (t *deviceTest) prepare(parts []testedPart) {
	t.batch.Queries = nil
	for _, part := range parts {
		t.batch.Queries = append(t.batch.Queries, part.Query)
	}
}

// askHere returns the results of this node, in the order of the parts.
func (t *deviceTest) askHere(ctx context.Context) (results []testedConnection) {
	t.prepare(t.parts)
	replies := t.batch.Ask(ctx, t.Agents)
	t.note(ctx, t.Host.Node(), replies)
	for i, part := range t.parts {
		results = append(results, t.judge(part, replies[i]))
	}
	return results
}

// askElsewhere asks from one node after the other. It prints to the standard error, because scripts expect one line for
// each part on the standard output.
func (t *deviceTest) askElsewhere(ctx context.Context, p cmdline.Params) (r OtherNodesReport) {
	if t.Devices.QueryFrom == nil || p.Flag("local") {
		return r
	}
	out := t.Stdio.Err
	if t.Answer.Format != cmdline.Text {
		out = io.Discard
	}
	for _, from := range slices.Sorted(maps.Keys(t.online)) {
		parts := slices.DeleteFunc(slices.Clone(t.parts), func(part testedPart) bool { return part.Node == from })
		if from == t.Host.Node() || len(parts) == 0 {
			continue
		}
		answers, err := t.askFrom(ctx, from, parts)
		for _, a := range answers {
			fmt.Fprintf(out, "%s %s from %s: %s\n", a.Device, a.Node, from, inert.Line(a.Answer))
		}
		r.Elsewhere = append(r.Elsewhere, answers...)
		if err != nil {
			fmt.Fprintf(out, "not checked from %s: %s\n", from, inert.Line(err.Error()))
			r.NotChecked = append(r.NotChecked, skippedNode{from, err.Error()})
		}
	}
	return r
}

// askFrom returns the answers of another node, and why some or all are missing.
func (t *deviceTest) askFrom(ctx context.Context, from string, parts []testedPart) (answers []remoteAnswer, err error) {
	if !t.online[from] {
		return nil, errors.New("it is offline")
	}
	t.prepare(parts)
	replies, err := t.Devices.QueryFrom(ctx, from, &t.batch)
	if err != nil {
		return nil, fmt.Errorf("that needs ssh, and pve-ha-go 0.21 or later there (%w)", err)
	}
	t.note(ctx, from, replies)
	for i, reply := range replies {
		if reply == nil {
			err = errors.New("an address that has failed twice is not asked again, because a BMC may lock its account")
			continue
		}
		answers = append(answers, remoteAnswer{from, t.judge(parts[i], reply)})
	}
	return answers, err
}

// note counts the failures of a node, and records what it has learned about saved settings.
func (t *deviceTest) note(ctx context.Context, from string, replies []*fencecheck.Reply) {
	t.batch.Count(replies)
	var answers []fencecheck.Answered
	for i, q := range t.batch.Queries {
		if replies[i] != nil && t.online[q.Node] && q.IsIn(t.saved) {
			answers = append(answers, fencecheck.Answered{Query: q, Reply: *replies[i]})
		}
	}
	if t.Devices.Record == nil || len(answers) == 0 || ctx.Err() != nil {
		return
	}
	if err := t.Devices.Record(ctx, from, answers); err != nil {
		fmt.Fprintf(t.Stdio.Err, "warning: the results of %s are not recorded: %v\n", from, err)
		return
	}
	if t.inUse && t.Devices.Suspend != nil {
		t.suspendContradicted(ctx, answers)
	}
}

func (t *deviceTest) suspendContradicted(ctx context.Context, answers []fencecheck.Answered) {
	added, err := t.Devices.Suspend(ctx, t.saved, answers)
	if err != nil {
		fmt.Fprintf(t.Stdio.Err, "warning: cannot update the suspended devices: %v\n", err)
		return
	}
	for _, suspension := range added {
		fmt.Fprintln(t.Stdio.Err, inert.Line(suspension.Text()))
	}
}

// judge describes what a device has said about a node.
func (t *deviceTest) judge(part testedPart, reply *fencecheck.Reply) testedConnection {
	result := func(ok bool, answer string) testedConnection {
		return testedConnection{Node: part.Node, testedDevice: testedDevice{Device: part.name, OK: ok, Answer: answer}}
	}
	switch {
	case reply == nil:
		return result(false, "FAILED: not asked, because its address has failed twice")
	case reply.Error != "":
		return result(false, "FAILED: "+reply.Error)
	case reply.Off && t.running[part.Node]:
		return result(false, "WRONG: off, but the node is running: check address and plug")
	case reply.Vague:
		return result(true, "off (not conclusive: this agent also reports it for other states)")
	case reply.Off:
		return result(true, "off")
	}
	return result(true, "on")
}

// answerQueries implements "fence agent query".
func answerQueries(ctx context.Context, q *cli.Query, _ cmdline.Params) error {
	if isTerminal := q.Stdio.Hidden != nil; isTerminal {
		return errors.New("this command is for other nodes: use 'ha-manager fence test'")
	}
	var batch fencecheck.Batch
	if q.Stdio.In != nil {
		if err := json.NewDecoder(io.LimitReader(q.Stdio.In, store.MaxFileSize)).Decode(&batch); err != nil {
			return fmt.Errorf("cannot read the queries from standard input: %w", err)
		}
	}
	batch.Timeout = cmp.Or(batch.Timeout, hacfg.DefaultFenceOptions().Timeout)
	replies := batch.Ask(ctx, q.Agents)
	line, err := json.Marshal(replies)
	if err != nil {
		return err
	}
	return q.Print(replies, string(line)+"\n")
}
