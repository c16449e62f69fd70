package fence

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"pveha/crm/fencestate"
	"pveha/internal/ha"
)

// diskPatience is how long a power-off waits for its local copy. A disk that hangs must not prevent the fencing.
const diskPatience = time.Second

// localCopies are the open power-offs that this CRM has ordered as the only member, which it also keeps on the local disk.
//
// No other replica has such a record. If the device hits this node, and the other one continues alone, the files of that
// node win the next join. Without the copy, the device would then stay in use, and nobody would be notified.
type localCopies struct {
	inherited bool                  // those of the previous process have been read
	saved     []fencestate.PowerOff // the content of the file
}

// inheritCopies takes over the power-offs that the previous process has left open. If the membership has changed since,
// as it does in a boot, nobody has seen their result.
func (g *Guard) inheritCopies() {
	if g.copies.inherited {
		return
	}
	records := g.loadCopies()
	if len(records) == 0 {
		g.copies.inherited = true
		return
	}
	membership := g.membership()
	if membership == "" {
		return // the next round tries again
	}
	g.copies = localCopies{inherited: true, saved: records}
	for _, record := range records {
		p := &ownPowerOff{PowerOff: record, until: g.env.Monotonic().Add(g.blameTime())}
		if record.Membership != membership {
			p.harm = record.Abandoned()
			g.report(record, *p.harm)
		}
		g.own = append(g.own, p)
	}
}

// loadCopies reads the file. If it is damaged, only the records in the cluster's files remain.
func (g *Guard) loadCopies() []fencestate.PowerOff {
	var records []fencestate.PowerOff
	text, err := g.store.LoadPowerOffs()
	if err == nil && len(text) > 0 {
		err = json.Unmarshal(text, &records)
	}
	if err != nil {
		g.env.Log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf("fencing: cannot read the local record of power-offs - %v", err)})
		return nil
	}
	return records
}

// copyBeforeOrder adds a power-off to the file if no other replica will have its record. If the order is not given after
// all, the next round removes it.
func (g *Guard) copyBeforeOrder(record fencestate.PowerOff) {
	if len(record.Members) == 1 {
		others := slices.DeleteFunc(slices.Clone(g.copies.saved), record.SameAs)
		g.saveCopies(append(others, record), diskPatience)
	}
}

// dropSettledCopies removes the power-offs from the file whose result is known, or is in the cluster's files.
func (g *Guard) dropSettledCopies() {
	open := slices.DeleteFunc(slices.Clone(g.copies.saved), func(record fencestate.PowerOff) bool {
		p := g.find(record)
		if p == nil || len(p.Members) == 0 {
			return true
		}
		return p.verified && p.harm == nil
	})
	if len(open) < len(g.copies.saved) {
		g.saveCopies(open, 0)
	}
}

func (g *Guard) saveCopies(records []fencestate.PowerOff, wait time.Duration) {
	text, _ := json.Marshal(records) // it cannot fail for this type
	g.store.SavePowerOffs(text, wait)
	g.copies.saved = records
}
