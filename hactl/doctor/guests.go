package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"time"

	"pveha/crm/feasible"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// The checks of what guests need: the files of other packages of Proxmox VE, replication, and shared files.

// guestFacts are about the guests that HA is to keep running.
type guestFacts struct {
	feasible.Review
	states  map[string]map[string]jobState // of this node, by guest and "local/TARGET"; nil: not known
	missing []feasible.SharedFile
}

// jobState is that of a replication job (pve-guest-common, ReplicationState.pm).
type jobState struct {
	LastSync  json.Number `json:"last_sync"`
	FailCount json.Number `json:"fail_count"`
	PID       json.Number `json:"pid"` // while it runs
	Error     string      `json:"error"`
}

const replicationState = "/var/lib/pve-manager/pve-replication-state.json"

func (g gatherer) guests(ctx context.Context) {
	f, homes := g.facts, map[ha.SID]string{}
	for sid, resource := range f.Resources.ByID {
		if resource.State != ha.RequestIgnored && !sid.Guestless() && f.guestType(sid.Name()) == sid.Type() {
			homes[sid] = f.home(sid)
		}
	}
	if len(homes) == 0 {
		return
	}
	f.needs.Review = feasible.Examine(func(name string) ([]byte, error) {
		if data := f.files[name]; data != nil || !f.read(name) {
			return data, nil
		}
		return g.read(ctx, name), nil
	}, homes)
	if g.Machine != nil {
		g.Machine.replication(f)
		g.Machine.sharedFiles(f)
	}
}

// errElsewhere means that only another node knows.
var errElsewhere = platform.NewError("only the node of a {guest} has the state of its jobs")

// replication reads the state of this node's jobs.
func (m *Machine) replication(f *Facts) {
	nodes := map[string]bool{}
	for _, job := range f.needs.Jobs {
		nodes[job.Node] = true
	}
	if nodes[f.Node] {
		raw, err := os.ReadFile(m.Root + replicationState)
		switch {
		case errors.Is(err, fs.ErrNotExist), err == nil && len(raw) == 0:
			err = fmt.Errorf("%s %w", replicationState, errMissing)
		case err == nil:
			if err = json.Unmarshal(raw, &f.needs.states); err != nil {
				f.needs.states, err = nil, fmt.Errorf("%s is not understood: %w", replicationState, err)
			}
		}
		f.local.ask("whether the replication from this node works", err)
	}
	delete(nodes, f.Node)
	if len(nodes) > 0 {
		f.local.ask("whether the replication from "+whatif.SomeOf(sorted(nodes))+" works", errElsewhere)
	}
}

// mountTimeout is the timeout for an answer of a storage.
const mountTimeout = 5 * time.Second

// sharedFiles looks for the ISO images and snippets on the shared storages, as far as this node has mounted them.
func (m *Machine) sharedFiles(f *Facts) {
	const what = "whether the ISO images and snippets on shared storage exist"
	type result struct {
		missing []feasible.SharedFile
		err     error
	}
	done := make(chan result, 1)
	go func(files []feasible.SharedFile) { // a call to a server that hangs cannot be ended
		var r result
		for _, file := range files {
			switch _, err := os.Stat(m.Root + file.Path); {
			case !errors.Is(err, fs.ErrNotExist):
			case m.there(file.Folder):
				r.missing = append(r.missing, file)
			default:
				r.err = fmt.Errorf("%s %w on this node", file.Folder, errMissing)
			}
		}
		done <- r
	}(f.needs.Files)
	select {
	case r := <-done:
		f.needs.missing = r.missing
		f.local.ask(what, r.err)
	case <-time.After(mountTimeout):
		f.local.ask(what, errors.New("a storage does not answer"))
	}
}

// oddLines returns the check for the lines that are wrong, or for those that only have an unknown word.
func oddLines(foreign bool) func(*exam) {
	return func(x *exam) {
		for _, p := range x.needs.Problems {
			if p.Foreign != foreign {
				continue
			}
			if found := x.at(p.File, p.Line, "%s", p.Text); p.SID != "" {
				found.about([]ha.SID{p.SID})
			}
		}
	}
}

// withinTheHour matches the schedules that are known to run a job at least once an hour. The default is */15.
var withinTheHour = regexp.MustCompile(`^(\*/\d\d?)?$`)

// overdue is after how many seconds without a run such a job counts as stuck.
const overdue = 2 * 3600

func failingJobs(x *exam) {
	for _, job := range x.needs.Jobs {
		if job.Node != x.Node || x.needs.states == nil {
			continue
		}
		state := x.needs.states[job.SID.Name()]["local/"+job.Target]
		last, _ := state.LastSync.Int64() // 0 if it is absent
		failures, _ := state.FailCount.Int64()
		replica, trouble := fmt.Sprintf("%s has no replica of %s", job.Target, job.SID), ""
		if last > 0 {
			replica = fmt.Sprintf("the replica of %s on %s is %s old", job.SID, job.Target, span(x.age(ha.Epoch(last))))
		}
		switch {
		case failures > 0:
			trouble = fmt.Sprintf("fails (%.200s)", state.Error)
		case last == 0:
			trouble = "has not completed a run yet"
		case state.PID == "" && withinTheHour.MatchString(job.Schedule) && x.age(ha.Epoch(last)) > overdue:
			trouble = "is overdue"
		default:
			continue
		}
		x.say("the replication job %s %s: %s", job.ID, trouble, replica).on(x.Node).about([]ha.SID{job.SID}).
			do("See 'pvesr status', remove the cause, and run 'pvesr schedule-now " + job.ID + "'")
	}
}

func missingFiles(x *exam) {
	for _, file := range x.needs.missing {
		x.say("%s will not start again on any node: %s does not exist", file.SID, file.Volume).
			of(file.SID, "", " will not start again on any node: "+file.Volume+" does not exist")
	}
}
