package manager

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// answerLimit is how long the nodes have to report the state of a unit. The master may wait meanwhile.
const answerLimit = 5 * time.Second

// finding is what a node answers about a unit or an address.
type finding struct {
	Exists  bool   `json:"exists"`
	Runs    bool   `json:"runs"`
	Refusal string `json:"refusal,omitempty"`
	Error   string `json:"error,omitempty"`   // systemd could not be asked
	Address bool   `json:"address,omitempty"` // the node knows that it is one

	// These are only set for an address, and only in the answer to another node.
	Objection  string   `json:"objection,omitempty"` // why it should not become a service
	Claimants  []string `json:"claimants,omitempty"` // the other machines that answer for it
	ProbeError string   `json:"probe_error,omitempty"`
}

func (f finding) err() error {
	if f.Error == "" {
		return nil
	}
	return errors.New(f.Error)
}

// look asks the systemd or the kernel of this machine.
func look(ctx context.Context, files *etcdstore.Store, name string) finding {
	if isAddress(name) {
		return lookForAddress(name)
	}
	raw, err := files.Read(ctx, store.ResourcesFile)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return finding{Error: err.Error()}
	}
	resources, _ := hacfg.ParseResources(store.ResourcesFile, raw) // others report its problems
	report, err := unit.Inspect(ctx, name, func(other string) bool { return resources.ByID[ha.SID(ha.UnitType+":"+other)] != nil })
	if err != nil {
		return finding{Error: err.Error()}
	}
	return finding{Exists: report.Exists, Runs: report.Runs, Refusal: report.Refusal}
}

// Answer responds to the queries of other nodes about the local state of a unit, until ctx ends.
func Answer(ctx context.Context, files *etcdstore.Store) {
	files.Answer(ctx, func(ctx context.Context, name string) string {
		ctx, cancel := context.WithTimeout(ctx, answerLimit)
		defer cancel()
		found := look(ctx, files, name)
		if found.Address {
			found.vetAddress(name)
		}
		text, _ := json.Marshal(found) // strings and bools
		return string(text)
	})
}

// Owners implements the Units of [hactl.Env].
type Owners struct{ Files *etcdstore.Store }

// Adopt asks every node that is online.
func (o Owners) Adopt(ctx context.Context, name string, warn func(string)) error {
	members, err := o.Files.Members(ctx)
	if err != nil {
		return err
	}
	guests, err := o.Files.Guests(ctx)
	if err != nil {
		return err
	}
	if isAddress(name) {
		err = checkAddress(name, members, guests)
	} else {
		err = unit.CheckName(name)
	}
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	answers, err := o.Files.Ask(limited, name)
	if err != nil {
		return err
	}
	last := guests.Units[name].Node
	if isAddress(name) {
		if err := checkUnused(name, last == "", answers, warn); err != nil {
			return err
		}
	}
	owner, err := choose(name, last, members, answers, warn)
	switch {
	case err != nil:
		return err
	case last == "":
		return o.Files.Write(ctx, store.UnitFile(owner, name), nil)
	}
	return o.Files.Rename(ctx, store.UnitFile(last, name), store.UnitFile(owner, name))
}

// choose returns the node on which a unit runs, or else its last owner, or else one that has it.
func choose(name, last string, members store.Members, answers map[string]string, warn func(string)) (string, error) {
	var offline, missing, present, running []string
	refusals, lacks := map[string][]string{}, ""
	for _, node := range slices.Sorted(maps.Keys(members.Nodes)) {
		var f finding
		answer, given := answers[node]
		switch {
		case !given && !members.Nodes[node].Online:
			offline = append(offline, node)
		case json.Unmarshal([]byte(answer), &f) != nil:
			return "", fmt.Errorf("%s does not say whether %s runs there: see 'systemctl status pve-ha-node' on it", node, name)
		case isAddress(name) && !f.Address:
			return "", fmt.Errorf("%s does not know addresses: upgrade pve-ha-go-etcd there", node)
		case f.Error != "":
			return "", fmt.Errorf("%s cannot tell whether %s runs there: %s", node, name, f.Error)
		case !f.Exists && !f.Runs:
			missing, lacks = append(missing, node), f.Refusal
		case f.Refusal != "":
			refusals[f.Refusal] = append(refusals[f.Refusal], node)
		case f.Runs:
			running = append(running, node)
		default:
			present = append(present, node)
		}
	}
	var refused []error
	for _, why := range slices.Sorted(maps.Keys(refusals)) {
		refused = append(refused, fmt.Errorf("on %s, %s", list(refusals[why]), why))
	}
	switch {
	case refused != nil:
		return "", errors.Join(refused...)
	case len(running) > 1:
		return "", fmt.Errorf("%s runs on %s: stop it on all but one", name, list(running))
	case len(running)+len(present) == 0 && isAddress(name):
		return "", fmt.Errorf("on %s, %s", list(missing), lacks)
	case len(running)+len(present) == 0:
		return "", fmt.Errorf("no node has a unit %s: install it on every node that may run it", name)
	}
	if missing != nil && isAddress(name) {
		warn(fmt.Sprintf("on %s, %s", list(missing), lacks))
	} else if missing != nil {
		warn(fmt.Sprintf("%s does not exist on %s: install it, or keep it away with a strict rule", name, list(missing)))
	}
	if offline != nil {
		warn(fmt.Sprintf("cannot ask %s: make sure that %s does not run there, and is not enabled", list(offline), name))
	}
	if slices.Contains(present, members.Node) {
		present[0] = members.Node
	}
	return cmp.Or(slices.Concat(running, []string{last}, present)...), nil
}

func list(nodes []string) string { return strings.Join(nodes, ", ") }

// Drop implements the Units of [hactl.Env].
func (o Owners) Drop(ctx context.Context, name string) error {
	guests, err := o.Files.Guests(ctx)
	if owner, has := guests.Units[name]; err == nil && has {
		return o.Files.Remove(ctx, store.UnitFile(owner.Node, name))
	}
	return err
}
