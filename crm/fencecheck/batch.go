package fencecheck

import (
	"context"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/supervise"
)

// Batch is a list of queries for one node to ask. A test sends it from node to node, as JSON.
type Batch struct {
	Queries []Query    `json:"queries"`
	Timeout ha.Seconds `json:"timeout"` // for each of them, in seconds
	// Failures counts by address how many queries have failed in a row, on the nodes before.
	Failures map[string]int `json:"failures,omitempty"`
}

// Ask returns the replies in the order of the queries. A reply is nil if its address has had [MaxFailures]. Different
// addresses are asked at the same time, and each has one session at a time.
func (b *Batch) Ask(ctx context.Context, agents Agents) []*Reply {
	byAddress := map[string][]int{}
	for i, q := range b.Queries {
		byAddress[q.Address()] = append(byAddress[q.Address()], i)
	}
	replies := make([]*Reply, len(b.Queries))
	var running supervise.Group
	for address, indexes := range byAddress {
		running.Go(supervise.FenceAgents, func() {
			failures := b.Failures[address]
			for _, i := range indexes {
				if failures >= MaxFailures {
					return
				}
				replies[i] = new(b.Queries[i].Ask(ctx, agents, b.Timeout))
				failures = failuresAfter(failures, replies[i])
			}
		})
	}
	running.Wait()
	return replies
}

// Count adds the replies to the queries to Failures.
func (b *Batch) Count(replies []*Reply) {
	for i, reply := range replies {
		address := b.Queries[i].Address()
		lazymap.Set(&b.Failures, address, failuresAfter(b.Failures[address], reply))
	}
}

func failuresAfter(failures int, reply *Reply) int {
	switch {
	case reply == nil, reply.NoLogin:
		return failures
	case reply.MayBeWrongLogin():
		return failures + 1
	}
	return 0
}

// IsIn reports whether the query is one of a configuration, which may be nil.
func (q Query) IsIn(devices *hacfg.Fence) bool {
	if devices == nil {
		return false
	}
	return slices.ContainsFunc(devices.Levels(q.Node), func(level hacfg.FenceLevel) bool {
		return slices.ContainsFunc(Queries(q.Node, level), func(saved Query) bool { return saved.fingerprint() == q.fingerprint() })
	})
}
