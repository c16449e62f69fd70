package historyquery

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"pveha/internal/history"
	"pveha/node/recorder"
)

// Peer is a node of the cluster.
type Peer struct {
	Name    string
	Address string // "": not known
	// KnownHosts is the file with the node's host key, or "" for the default files of ssh.
	KnownHosts string
}

// Unasked is a node whose record is missing.
type Unasked struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// gatherer gets the records of the nodes.
type gatherer struct {
	*Machine
	local   bool
	timeout time.Duration // as in [Request]
	silent  *silentNodes  // nil asks every node
	// answers caches the last answer of each other node, which is used while that node is
	// unreachable.
	answers map[string][]history.Event
}

func (g *gatherer) gather(ctx context.Context, filter recorder.Filter) ([]history.Event, []Unasked, error) {
	events, err := recorder.Read(g.Dir, filter)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read the record: %w", err)
	}
	if g.local {
		return events, nil, nil
	}
	peers := g.peers(ctx)
	answers, failures := make([][]history.Event, len(peers)), make([]error, len(peers))
	var asking sync.WaitGroup
	for i, peer := range peers {
		asking.Go(func() { answers[i], failures[i] = g.askUnlessSilent(ctx, peer, filter) })
	}
	asking.Wait()
	if err := ctx.Err(); err != nil {
		return nil, nil, fmt.Errorf("interrupted: %w", err)
	}
	if g.answers == nil {
		g.answers = map[string][]history.Event{}
	}
	var unasked []Unasked
	for i, peer := range peers {
		if failures[i] != nil {
			unasked = append(unasked, Unasked{peer.Name, failures[i].Error()})
			continue
		}
		// A cloned node also has the history of the node it was cloned from, which would appear
		// twice.
		g.answers[peer.Name] = slices.DeleteFunc(answers[i], func(e history.Event) bool {
			by := e.By.Node()
			return by != peer.Name && (by == g.Node || slices.ContainsFunc(peers, func(p Peer) bool { return p.Name == by }))
		})
	}
	for _, name := range slices.Sorted(maps.Keys(g.answers)) {
		events = append(events, g.answers[name]...)
	}
	return events, unasked, nil
}

// membersLimit is the timeout for reading the list of nodes from pmxcfs.
var membersLimit = 2 * time.Second

// peers returns the other nodes, sorted by name. Names and addresses that pmxcfs cannot provide are
// taken from the local record.
func (g *gatherer) peers(ctx context.Context) []Peer {
	ctx, cancel := context.WithTimeout(ctx, membersLimit)
	defer cancel()
	peers, err := g.Peers(ctx)
	if err != nil || slices.ContainsFunc(peers, func(p Peer) bool { return p.Address == "" && p.Name != g.Node }) {
		views, _ := recorder.Read(g.Dir, recorder.Filter{Only: history.KindView}) // gather has just read the record successfully
		last, addresses := members(views)
		if err != nil {
			peers = last
		}
		for i := range peers {
			if peers[i].Address == "" {
				peers[i].Address = addresses[peers[i].Name]
			}
		}
	}
	slices.SortFunc(peers, func(a, b Peer) int { return strings.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(peers, func(p Peer) bool { return p.Name == g.Node })
}

// members returns the nodes of the last view that has any, and the last address of each node.
func members(events []history.Event) (last []Peer, addresses map[string]string) {
	var views []*history.Event
	for i := range events {
		if e := &events[i]; e.View != nil && len(e.View.Nodes) > 0 {
			views = append(views, e)
		}
	}
	slices.SortStableFunc(views, func(a, b *history.Event) int { return a.Time.Time().Compare(b.Time.Time()) })
	addresses = map[string]string{}
	for _, e := range views {
		last = nil
		for name, member := range e.View.Nodes {
			last = append(last, Peer{Name: name})
			if member.Address != "" {
				addresses[name] = member.Address
			}
		}
	}
	return last, addresses
}
