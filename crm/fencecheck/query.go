// Package fencecheck finds out whether the fence devices work, by asking them for the power state.
//
// Each CRM does so about once an hour ([Monitor]), and so does a test by the administrator. The answers are kept in one
// file for each node that has asked. They decide what is reported and predicted ([Status]). A master still tries a
// device that has failed, because it may work again.
package fencecheck

import (
	"context"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
)

// MaxFailures is how many queries to one address may fail in a row before it is left alone. An agent does not tell a
// refused login from a device that cannot be reached, and a BMC may lock its account after a few wrong logins.
const MaxFailures = 2

// Query is the question to one part of a device about one node.
type Query struct {
	Node    string             `json:"node"`
	Command hacfg.FenceCommand `json:"command"`
}

// Queries returns those for the parts of a node's device.
func Queries(node string, level hacfg.FenceLevel) (queries []Query) {
	for _, command := range level.Commands {
		queries = append(queries, Query{node, command})
	}
	return queries
}

func (q Query) fingerprint() string { return fencestate.Fingerprint(q.Node, q.Command) }

// Address is the same for the queries that log in to the same BMC or power switch. It is for comparisons, and is not
// meant to be shown.
func (q Query) Address() string {
	var host, port string
	for _, argument := range q.Command.Args {
		key, value, _ := strings.Cut(argument, "=")
		switch {
		case slices.Contains([]string{"ip", "ipaddr", "a"}, key):
			host = value
		case slices.Contains([]string{"ipport", "u"}, key):
			port = value
		}
	}
	if host == "" {
		return q.fingerprint()
	}
	return strings.ToLower(host) + " " + port
}

// Reply is the answer to a query, in a form that can be stored and sent to another node.
type Reply struct {
	Error string `json:"error,omitempty"` // without passwords
	// NoLogin means that the query has failed on this node, before the device was contacted.
	NoLogin bool `json:"no_login,omitempty"`
	Off     bool `json:"off,omitempty"`
	// Vague means that the agent also says "off" for other states, and Fabric that it switches no power.
	Vague  bool `json:"vague,omitempty"`
	Fabric bool `json:"fabric,omitempty"`
}

// MayBeWrongLogin reports whether the reply counts towards [MaxFailures].
func (r Reply) MayBeWrongLogin() bool { return r.Error != "" && !r.NoLogin }

// Agents runs the fence agents of this node. It is safe for concurrent use.
type Agents interface {
	Describe(ctx context.Context, agent string) (*fenceagent.Metadata, error)
	Status(ctx context.Context, command hacfg.FenceCommand, timeout ha.Seconds) fence.Answer
}

// Ask runs the agent for a query. The timeout is in seconds.
func (q Query) Ask(ctx context.Context, agents Agents, timeout ha.Seconds) Reply {
	if _, err := agents.Describe(ctx, q.Command.Agent); err != nil {
		return Reply{Error: err.Error(), NoLogin: true}
	}
	answer := agents.Status(ctx, q.Command, timeout)
	if answer.Err != nil {
		return Reply{Error: answer.Err.Error()}
	}
	return Reply{Off: answer.Off || answer.SeemsOff, Vague: answer.SeemsOff, Fabric: answer.Fabric}
}
