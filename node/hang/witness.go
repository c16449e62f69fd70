package hang

import (
	"context"
	"io"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// settleTime is how long a process gets to join or leave a group.
const settleTime = 2 * time.Second

// episode is the hang of another member.
type episode struct {
	membership io.Closer // in the group of its witnesses, or nil
	recorded   bool      // in the history of this daemon
}

// watchMembers begins and ends episodes. After an error it changes nothing.
func (m *Monitor) watchMembers(ctx context.Context) {
	m.silences.update(ctx, m.Files)
	hung, err := m.confirmedReports(ctx)
	isQuiet := len(hung) == 0 && len(m.silences.suspects) == 0 && len(m.known) == 0
	if err != nil || isQuiet {
		return
	}
	members, err := m.Files.Members(ctx)
	if err != nil {
		return
	}
	config, err := m.Files.Read(ctx, store.CorosyncFile)
	if err != nil {
		return
	}
	conditions := map[string]Condition{}
	for _, node := range onlineNodes(members) {
		switch {
		case node == members.Node:
		case slices.Contains(hung, members.Nodes[node].ID):
			conditions[node] = Hung
		case m.silences.suspects[node]:
			conditions[node] = Suspected
		}
	}
	for node := range m.known {
		if conditions[node] == "" {
			m.end(node, members.Nodes[node].Online)
		}
	}
	for _, f := range Describe(conditions, members, hacfg.ParseCorosync(config)) {
		m.witness(ctx, f, members)
	}
}

// confirmedReports asks twice, because a node that recovers can be online a moment before it withdraws its report.
func (m *Monitor) confirmedReports(ctx context.Context) ([]int, error) {
	hung, err := m.Groups.Nodes(ctx, reportGroup)
	if err != nil || len(hung) == 0 {
		return nil, err
	}
	if err := m.Sleep(ctx, settleTime); err != nil {
		return nil, err
	}
	return m.Groups.Nodes(ctx, reportGroup)
}

// witness makes one LRM of the cluster announce a fault. Those that find the group of its witnesses empty join it, and
// the one with the lowest ID announces. The others join in their next check, so that a restarted LRM repeats nothing.
func (m *Monitor) witness(ctx context.Context, f Fault, members store.Members) {
	group := witnessGroup(f.Condition, members.Nodes[f.Node].ID)
	if e := m.known[f.Node]; e != nil {
		if e.membership == nil {
			e.membership, _ = m.Groups.Join(ctx, group) // the next check tries again
		}
		return
	}
	witnesses, err := m.Groups.Nodes(ctx, group)
	if err != nil {
		return
	}
	e := &episode{}
	announces := false
	if len(witnesses) == 0 {
		if e.membership, err = m.Groups.Join(ctx, group); err != nil {
			return
		}
		announces = m.isFirst(ctx, group, members.Nodes[members.Node].ID)
	}
	lazymap.Set(&m.known, f.Node, e)
	text := f.Text + ". " + f.Remedy + ". If any node has joined or left since this message, follow 'ha-manager doctor' instead."
	m.Log(ha.Entry{Level: ha.LevelErr, Node: f.Node, Text: text})
	if announces {
		m.Alert(f.Headline(), text)
	}
	// The LRMs come to a suspicion too far apart for the history to merge their records.
	e.recorded = announces || f.Condition == Hung
	if e.recorded {
		m.remark(f.Node, f.Text)
	}
}

// isFirst is true in case of doubt: a second notification is better than none.
func (m *Monitor) isFirst(ctx context.Context, group string, id int) bool {
	_ = m.Sleep(ctx, settleTime)
	witnesses, _ := m.Groups.Nodes(ctx, group)
	return len(witnesses) == 0 || witnesses[0] >= id
}

func (m *Monitor) end(node string, isOnline bool) {
	e := m.known[node]
	delete(m.known, node)
	leave(e.membership)
	text := platform.Sprintf("node '%s' has left the membership, so its {pmxcfs} no longer endangers the others", node)
	if isOnline {
		text = platform.Sprintf("{pmxcfs} on node '%s' is no longer reported to hang", node)
	}
	m.Log(ha.Entry{Level: ha.LevelNotice, Node: node, Text: text})
	if e.recorded {
		m.remark(node, text)
	}
}

func (m *Monitor) remark(node, text string) {
	m.Record.Record(history.Event{Kind: history.KindRemark, Node: node, Remark: &history.Remark{Subject: history.SubjectStore, Text: text}})
}
