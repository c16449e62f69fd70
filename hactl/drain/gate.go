package drain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/hactl/ceph"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/store"
)

// Gate answers whether a node may go down now. It is about the rest of the cluster: the guests on the node itself are left
// to a drain.
type Gate struct {
	Snapshot  *snapshot.Snapshot
	Cluster   snapshot.Source
	Predictor Predictor
	Ceph      Ceph
	// CephPatience limits all questions to Ceph about one node. Without it, only each single call is limited.
	CephPatience time.Duration
}

// PreviewPatience is the CephPatience of a prediction or a dry run. These must answer also while Ceph hangs, and the web
// interface waits 18 seconds for them.
const PreviewPatience = 12 * time.Second

// CephNoAnswer names the objection that a question to Ceph has had no usable answer.
const CephNoAnswer = "ceph:no-answer"

// Verdict is the answer of a [Gate].
type Verdict struct {
	Objections []whatif.Problem
	// Ceph has the Ceph daemons that run on the node.
	Ceph ceph.Daemons
}

// Open reports whether the node may go down.
func (v Verdict) Open() bool { return len(v.Objections) == 0 }

// Reasons returns the objections as text.
func (v Verdict) Reasons() []string {
	return whatif.Summarize(v.Objections, func(whatif.Kind) bool { return true })
}

// Ask returns the verdict for a node. If Ceph does not answer, that is an objection.
func (g Gate) Ask(ctx context.Context, absence whatif.Absence) (Verdict, error) {
	return g.judge(absence, g.cephVerdict(ctx, absence.Node))
}

// cephVerdict is the part of the verdict that Ceph gives.
func (g Gate) cephVerdict(ctx context.Context, node string) (v Verdict) {
	if !g.mayHaveCephDaemons(ctx, node) {
		return v
	}
	answer, err := g.askCeph(ctx, node)
	object := func(name, text string) {
		v.Objections = append(v.Objections, whatif.Problem{Kind: whatif.CephRefuses, Name: name, Node: node, Text: text})
	}
	if err != nil {
		object(CephNoAnswer, fmt.Sprintf("it is not known whether the Ceph daemons of %s may stop: %v", node, err))
	}
	for _, text := range answer.Refusals {
		object("", text)
	}
	for _, check := range answer.Checks {
		object("ceph:"+check.Code, check.Text)
	}
	v.Ceph = answer.Daemons
	return v
}

// askCeph asks whether the Ceph daemons of a node may stop, for at most CephPatience.
func (g Gate) askCeph(ctx context.Context, node string) (ceph.Verdict, error) {
	if g.CephPatience == 0 {
		return g.Ceph.MayStop(ctx, node)
	}
	limited, cancel := context.WithTimeout(ctx, g.CephPatience)
	defer cancel()
	answer, err := g.Ceph.MayStop(limited, node)
	hasTimedOut := err != nil && limited.Err() != nil && ctx.Err() == nil
	if hasTimedOut {
		err = fmt.Errorf("a preview waits %s for Ceph, which has not answered in that time", g.CephPatience)
	}
	return answer, err
}

// judge completes the verdict of Ceph. It needs only the snapshot and the predictor.
func (g Gate) judge(absence whatif.Absence, ofCeph Verdict) (Verdict, error) {
	objections, err := g.Predictor.Objections(absence)
	if err != nil {
		return Verdict{}, err
	}
	for _, text := range g.Snapshot.WithWait() {
		objections = append(objections, whatif.Problem{Kind: whatif.Recovering, Text: text})
	}
	for _, misplaced := range g.Snapshot.Alarms.Misplaced {
		objections = append(objections, whatif.Problem{Kind: whatif.Recovering, Text: misplaced.String()})
	}
	if err := g.Snapshot.Fault(store.DrainFile); err != nil {
		text := fmt.Sprintf("it is not known whether another node is drained: %v", err)
		objections = append(objections, whatif.Problem{Kind: whatif.OtherDrain, Text: text})
	}
	if run := g.Snapshot.Drain; run != nil && run.Turn.Node != absence.Node && run.MayTakeNodeDown() && g.Snapshot.Online[run.Turn.Node] {
		text := fmt.Sprintf("%s may go down at any moment, because of %s", run.Turn.Node, run.Name())
		objections = append(objections, whatif.Problem{Kind: whatif.OtherDrain, Node: run.Turn.Node, Text: text})
	}
	return Verdict{Objections: append(objections, ofCeph.Objections...), Ceph: ofCeph.Ceph}, nil
}

// cephConfig exists on a cluster whose Ceph is managed by Proxmox VE.
const cephConfig = "ceph.conf"

// mayHaveCephDaemons is false only if the cluster has no Ceph of its own, if the node is off, or if its pvestatd reports
// that it has no daemon of any type.
func (g Gate) mayHaveCephDaemons(ctx context.Context, node string) bool {
	if _, err := g.Cluster.Read(ctx, cephConfig); isAbsent(err) || !g.Snapshot.Online[node] {
		return false
	}
	return slices.ContainsFunc([]string{"osd", "mon", "mds", "mgr"}, func(kind string) bool {
		value, err := g.Cluster.KV(ctx, node, "ceph-"+kind)
		var daemons map[string]json.RawMessage
		isList := err == nil && json.Unmarshal([]byte(strings.TrimRight(string(value), "\x00")), &daemons) == nil
		return !isList || len(daemons) > 0
	})
}

func isAbsent(err error) bool { return errors.Is(err, store.ErrAbsent) }
