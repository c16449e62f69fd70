package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"pveha/crm/feasible"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// The checks of what guests need: the files of other packages of Proxmox VE, and shared files.

// guestFacts are about the guests that HA is to keep running.
type guestFacts struct {
	feasible.Review
	missing []feasible.SharedFile
	// moveLimits has the guests that have lost their link or their storage.
	moveLimits map[ha.SID][]feasible.MoveLimit
}

// guestHomes returns the node of each guest that HA manages.
func (f *Facts) guestHomes() map[ha.SID]string {
	homes := map[ha.SID]string{}
	for sid, resource := range f.Resources.ByID {
		if resource.State != ha.RequestIgnored && !sid.Guestless() && f.guestType(sid.Name()) == sid.Type() {
			homes[sid] = f.Home(sid)
		}
	}
	return homes
}

func (g gatherer) guests(read func(name string) ([]byte, error)) {
	if homes := g.facts.guestHomes(); len(homes) > 0 {
		g.facts.needs.Review = feasible.Examine(read, homes)
	}
}

// cachedReader returns a function that reads each file only once.
func (g gatherer) cachedReader(ctx context.Context) func(name string) ([]byte, error) {
	missing := map[string]bool{}
	return func(name string) ([]byte, error) {
		if data := g.facts.Contents[name]; data != nil || missing[name] || !g.facts.read(name) {
			return data, nil
		}
		data := g.read(ctx, name)
		missing[name] = data == nil
		return data, nil
	}
}

// mountTimeout is the timeout for an answer of a storage.
const mountTimeout = 5 * time.Second

const sharedFilesExist = "whether the ISO images and snippets on shared storage exist"

// sharedFiles begins to look for the ISO images and snippets on the shared storages, as far as this node has mounted them.
// It keeps away from a storage that is known to have failed. await adds the result to the facts.
func (m *Machine) sharedFiles(f *Facts) (await func()) {
	type result struct {
		missing []feasible.SharedFile
		err     error
	}
	hasFailed := func(file feasible.SharedFile) bool {
		storage, _, _ := strings.Cut(file.Volume, ":")
		return f.LRM(f.Node).Conditions.Storages[storage].Fault != ""
	}
	done := make(chan result, 1)
	go func(files []feasible.SharedFile) { // a call to a server that hangs cannot be ended
		var r result
		for _, file := range files {
			switch _, err := os.Stat(m.Root + file.Path); {
			case !errors.Is(err, fs.ErrNotExist):
			case m.there(file.Dir):
				r.missing = append(r.missing, file)
			default:
				r.err = fmt.Errorf("%s %w on this node", file.Dir, errMissing)
			}
		}
		done <- r
	}(slices.DeleteFunc(slices.Clone(f.needs.Files), hasFailed))
	deadline := time.Now().Add(mountTimeout)
	return func() {
		select {
		case r := <-done:
			f.needs.missing = r.missing
			f.local.ask(sharedFilesExist, r.err)
		case <-time.After(max(time.Until(deadline), time.Millisecond)):
			f.local.ask(sharedFilesExist, errors.New("a storage does not answer"))
		}
	}
}

// addMissingFiles adds to the predictions what the simulation cannot see.
func (f *Facts) addMissingFiles() {
	for r := range f.failures() {
		for _, file := range f.needs.missing {
			if f.isWanted(file.SID) && f.Home(file.SID) == r.Failed[0] {
				r.Problems = append(r.Problems, whatif.Problem{Kind: whatif.NoFile, SID: file.SID, Text: file.Volume + " does not exist"})
			}
		}
	}
}

// oddLines returns the check for the lines that are wrong, or for those that only have an unknown word.
func oddLines(foreign bool) func(*checkRun) {
	return func(x *checkRun) {
		for _, p := range x.needs.Problems {
			if p.Foreign != foreign {
				continue
			}
			if found := x.addFindingAt(p.File, p.Line, "%s", p.Text); p.SID != "" {
				found.aboutResources([]ha.SID{p.SID})
			}
		}
	}
}

func missingFiles(x *checkRun) {
	for _, file := range x.needs.missing {
		x.addFinding("%s will not start again on any node: %s does not exist", file.SID, file.Volume).
			mergeableAs(file.SID, "", " will not start again on any node: "+file.Volume+" does not exist")
	}
}
