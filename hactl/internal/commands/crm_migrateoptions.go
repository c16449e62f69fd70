package commands

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
)

// passedOn has the options of "migrate" that go to the API of the guest, each with the types of
// resources that take it.
var passedOn = func() map[string][]string {
	types := map[string][]string{}
	for typ, names := range ha.GuestOptions {
		for _, name := range names {
			types[name] = append(types[name], typ)
		}
	}
	return types
}()

// UnfitOptions returns the problems with the options of a call that its resource does not take.
func UnfitOptions(sid ha.SID, p cmdline.Params) map[string]string {
	problems := map[string]string{}
	for name, types := range passedOn {
		if p.Has(name) && !slices.Contains(types, sid.Type()) {
			problems[name] = fmt.Sprintf("a resource of type '%s' does not have this option", sid.Type())
		}
	}
	return problems
}

// optionsOfMove returns the options of a call that go into the command, also those that are off.
func optionsOfMove(sid ha.SID, p cmdline.Params) (ha.MigrateOptions, error) {
	problems := UnfitOptions(sid, p)
	if typ := p.Get("resource-type"); typ != "" && typ != sid.Type() {
		problems["resource-type"] = fmt.Sprintf("resource '%s' is not of type '%s'", sid, typ)
	}
	if len(problems) > 0 {
		return "", &cmdline.UsageError{Text: "Parameter verification failed.", Problems: problems}
	}
	values := map[string]json.RawMessage{}
	for name := range passedOn {
		if p.Has(name) {
			values[name] = json.RawMessage(p.Get(name))
		}
	}
	return ha.NewMigrateOptions(values), nil
}

// queueReadable queues a move in a form that the master can read, and returns that form. A master
// that does not know options would drop the whole command.
func queueReadable(ctx context.Context, e *cli.Edit, command ha.Command) (ha.Command, error) {
	if command.Options == "" {
		return command, e.Queue(ctx, command)
	}
	uncertainty := masterCompatibility(ctx, e.Query, release.MigrateOptions)
	if uncertainty == "" {
		return command, e.Queue(ctx, command)
	}
	var options []string
	for name, value := range command.Options.All() {
		options = append(options, name+"="+value)
	}
	command.Options = ""
	if err := e.Queue(ctx, command); err != nil {
		return command, err
	}
	fmt.Fprintf(e.Stdio.Err, "migration requested without %s: %s\n", strings.Join(options, ", "), uncertainty)
	return command, nil
}

// masterCompatibility returns why the master may not understand a feature, or "" if it does.
func masterCompatibility(ctx context.Context, q *cli.Query, f release.Feature) string {
	data, err := q.Read(ctx, store.ManagerStatusFile)
	manager, unreadable := ha.ParseManagerStatus(store.ManagerStatusFile, data)
	if err != nil || unreadable != nil || manager.MasterNode == "" || snapshot.Freshness(q.Clock.Now(), manager.Timestamp) != snapshot.FreshStatus {
		return "there is no active master, and the next one may not know " + f.Name
	}
	master := fmt.Sprintf("the master on node '%s'", manager.MasterNode)
	node, native := q.ReleaseOf(ctx, manager.MasterNode), writtenByGoStack(manager, data)
	switch {
	case node.Daemons != "" && !release.AtLeast(node.Daemons, f.Daemons), node.Daemons == "" && native:
		return fmt.Sprintf("%s runs a release of pve-ha-go that does not know %s", master, f.Name)
	case native:
		return ""
	case node.Manager != "" && !release.AtLeast(node.Manager, f.Manager):
		// Its LRM may be from pve-ha-go already, in the middle of a switch.
		return fmt.Sprintf("%s has pve-manager %s, and %s came with %s", master, node.Manager, f.Name, f.Manager)
	case node == release.Node{}:
		return fmt.Sprintf("the release of %s is not known", master)
	}
	return ""
}

// writtenByGoStack reports whether a pve-ha-go master wrote the status whose text is data.
//
// Without self-fencing timeouts, the first release of pve-ha-go writes no key that identifies it. However,
// it sorts all keys, whereas the Perl stack writes them in random hash order (encode_json, in json_writer
// of PVE::HA::Config). If that order happens to be sorted, the caller merely chooses the more conservative
// command format.
func writtenByGoStack(m *ha.ManagerStatus, data []byte) bool {
	if m.Promise != 0 || m.TracksProtection() {
		return true
	}
	var file struct {
		Services map[ha.SID]json.RawMessage `json:"service_status"`
	}
	if json.Unmarshal(data, &file) != nil {
		return false
	}
	m = m.Clone()
	for sid, entry := range file.Services {
		// That release cannot read the waiting move of a newer master, and copies its entry.
		if bytes.Contains(entry, []byte(`"cmd"`)) {
			m.ServiceStatus[sid] = &ha.ServiceStatus{Raw: entry}
		}
	}
	return bytes.Equal(m.Encode(), data)
}
