package pve

import (
	"fmt"
	"slices"
	"strings"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// topic is a kind of line. Each is summed up by itself, so that a flood of one hides no other.
type topic int

// The topics, in the order of cause and effect.
const (
	outages topic = iota
	takeovers
	fences
	recoveries
	failures
	waits
	topicCount
)

var topics = [topicCount]struct {
	level   ha.Level
	summary string
}{
	outages:    {ha.LevelWarning, "%d steps in the shutdown or start of the cluster"},
	takeovers:  {ha.LevelWarning, "took over from %d lost masters"},
	fences:     {ha.LevelWarning, "fenced nodes %d times"},
	recoveries: {ha.LevelNotice, "recovered %d services"},
	failures:   {ha.LevelErr, "services went into state error %d times"},
	waits:      {ha.LevelErr, "%d services wait for proof that their node is off"},
}

// item is an event for the cluster log.
type item struct {
	topic topic
	line  string // if it stands alone
	// A summary counts the items of each group, and has the names of the first ones.
	group, name string
}

func itemOf(e history.Event) (item, bool) {
	sid := string(e.SID)
	switch {
	case e.Remark != nil && e.Remark.Subject == history.SubjectCluster && e.SID == "":
		return item{outages, e.Remark.Text, "in all", e.Remark.Text}, true
	case e.Kind == history.KindTakeover && e.Fence != nil:
		by := "by " + fence.Method(e.Fence.Method).Name()
		return item{takeovers, fmt.Sprintf("took over from the lost master '%s' (%s)", e.Node, by), by, e.Node}, true
	case e.Kind == history.KindFence && e.Fence != nil:
		by := "by " + fence.Method(e.Fence.Method).Name()
		return item{fences, fmt.Sprintf("fenced node '%s' (%s)", e.Node, by), by, e.Node}, true
	case e.Kind == history.KindDecision && e.Reason != nil && e.Reason.Cause == history.CauseRecovery:
		way := fmt.Sprintf("from node '%s' to node '%s'", e.Reason.From, e.Node)
		return item{recoveries, fmt.Sprintf("recovered service '%s' %s", sid, way), way, sid}, true
	case e.Kind == history.KindService && e.ServiceChange != nil && e.ServiceChange.To.State == ha.Error && e.ServiceChange.From.State != ha.Error:
		where := fmt.Sprintf("on node '%s'", e.ServiceChange.To.Node)
		return item{failures, fmt.Sprintf("service '%s' went into state error %s: see 'ha-manager history %s'", sid, where, sid), where, sid}, true
	case e.Kind == history.KindWaiting:
		remedy := fmt.Sprintf("if it is, run '%s'", ha.ConfirmCommand(e.Node))
		return item{waits, fmt.Sprintf("service '%s' waits for proof that node '%s' is off: %s", sid, e.Node, remedy), fmt.Sprintf("on node '%s'", e.Node), sid}, true
	}
	return item{}, false
}

// A summary has at most so many groups, and so many names for each.
const (
	maxGroups = 6
	maxNames  = 5
)

// batch is the events of a topic that wait. Its size is bounded, however many they are.
type batch struct {
	count  int
	lines  []string // of the first burst
	groups []group
}

type group struct {
	text  string
	count int
	names []string
}

func (b *batch) add(it item) {
	b.count++
	if b.count <= burst {
		b.lines = append(b.lines, it.line)
	}
	i := slices.IndexFunc(b.groups, func(g group) bool { return g.text == it.group })
	if i < 0 {
		i = len(b.groups)
		if i == maxGroups {
			return
		}
		b.groups = append(b.groups, group{text: it.group})
	}
	g := &b.groups[i]
	g.count++
	if g.count <= maxNames {
		g.names = append(g.names, it.name)
	}
}

func (b *batch) summary(t topic) string {
	var parts []string
	others := b.count
	for _, g := range b.groups {
		names := strings.Join(g.names, ", ")
		if g.count > maxNames {
			names += ", ..."
		}
		parts = append(parts, fmt.Sprintf("%d %s (%s)", g.count, g.text, names))
		others -= g.count
	}
	if others > 0 {
		parts = append(parts, fmt.Sprintf("%d more", others))
	}
	return fmt.Sprintf(topics[t].summary, b.count) + ": " + strings.Join(parts, "; ") + " - see 'ha-manager history'"
}
