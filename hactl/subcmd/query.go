// Package subcmd has what all subcommands of ha-manager share: their environment, the readers of the
// cluster's files, common options, errors and output.
//
// A subcommand is a [Reader] or a [Writer]. A reader gets a [Query], which cannot change files; a
// writer gets an [Edit].
package subcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"pveha/hactl/cmdline"
)

// The action of a command is a Reader or a Writer.
type (
	Reader func(ctx context.Context, q *Query, p cmdline.Params) error
	Writer func(ctx context.Context, e *Edit, p cmdline.Params) error
)

// Query is the environment of a command that only reads.
type Query struct {
	ReadEnv
	Stdio cmdline.Stdio

	warned map[string]bool // files whose problems have been printed
}

// NewQuery begins a call.
func NewQuery(env ReadEnv, stdio cmdline.Stdio) *Query {
	env.Cluster = readOnly{env.Cluster}
	return &Query{env, stdio, map[string]bool{}}
}

// readOnly hides all other methods of the file system.
type readOnly struct{ Cluster }

// Quietly returns a query that prints no warnings.
func (q *Query) Quietly() *Query {
	quiet := *q
	quiet.Stdio.Err = io.Discard
	return &quiet
}

// Reach returns nil if pmxcfs can be read, and otherwise one line that says so, with the next step.
// Only a standalone command has to ask: no other is run without pmxcfs.
func (q *Query) Reach(ctx context.Context) error { return WithNextStep(q.Cluster.Access(ctx)) }

// Nodes returns the names of the cluster's nodes, sorted.
func (q *Query) Nodes(ctx context.Context) ([]string, error) {
	nodes, err := q.Cluster.Nodes(ctx)
	return nodes, cannot("list the nodes", err)
}

// Online tells whether a node is a member of this node's partition.
func (q *Query) Online(ctx context.Context, node string) (bool, error) {
	online, err := q.Cluster.Online(ctx, node)
	return online, cannot("list the nodes", err)
}

// Guests returns all guests of the cluster by ID.
func (q *Query) Guests(ctx context.Context) (map[string]Guest, error) {
	guests, err := q.Cluster.Guests(ctx)
	return guests, cannot("list the guests", err)
}

// Quorate tells whether this node is in the quorate partition.
func (q *Query) Quorate(ctx context.Context) (bool, error) {
	quorate, err := q.Cluster.Quorate(ctx)
	return quorate, cannot("ask for quorum", err)
}

// RequireQuorum fails without quorum.
func (q *Query) RequireQuorum(ctx context.Context) error {
	quorate, err := q.Quorate(ctx)
	if err != nil {
		return err
	}
	if !quorate {
		return ErrNoQuorum
	}
	return nil
}

// CheckNode refuses a node that is not in the cluster.
func (q *Query) CheckNode(ctx context.Context, node string) error {
	nodes, err := q.Nodes(ctx)
	if err != nil {
		return err
	}
	if !slices.Contains(nodes, node) {
		return fmt.Errorf("no such cluster node '%s'", node)
	}
	return nil
}

var errNoSnapshot = errors.New("not possible here: there is no snapshot of the cluster")

// TakeSnapshot returns the state of the cluster for a prediction.
func (q *Query) TakeSnapshot(ctx context.Context) (Snapshot, error) {
	if q.Snapshot == nil {
		return nil, errNoSnapshot
	}
	snapshot, err := q.Snapshot(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot take a snapshot of the cluster: %w", err)
	}
	return snapshot, nil
}

// Agrees asks a question, and reports whether the answer is yes.
func (q *Query) Agrees(ctx context.Context, question string) bool {
	if q.Stdio.In == nil {
		return false
	}
	fmt.Fprint(q.Stdio.Err, question)
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(q.Stdio.In).ReadString('\n') // the end of the input ends the line
		answer <- line
	}()
	select {
	case line := <-answer:
		if !strings.HasSuffix(line, "\n") {
			fmt.Fprintln(q.Stdio.Err)
		}
		return strings.EqualFold(strings.TrimSpace(line), "yes")
	case <-ctx.Done():
		fmt.Fprintln(q.Stdio.Err)
		return false
	}
}

// maxUserName is the length of a user name on Linux, at most.
const maxUserName = 32

// User returns who runs the command, as one word.
func (q *Query) User() string {
	name := ""
	if q.Stdio.Getenv != nil {
		name = cmp.Or(q.Stdio.Getenv("SUDO_USER"), q.Stdio.Getenv("LOGNAME"))
	}
	letters := []rune(cmp.Or(name, "root"))
	for i, r := range letters {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) {
			letters[i] = '_'
		}
	}
	return string(letters[:min(len(letters), maxUserName)])
}
