package inventory

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// Disk holds files of this node, which a join cannot roll back.
type Disk interface {
	// LoadLocal returns the content of a file, or nil if there is none.
	LoadLocal(name string) ([]byte, error)
	// SaveLocal replaces a file, and does not wait for the disk.
	SaveLocal(name string, text []byte)
}

const lastManagedFile = "managed-guests.json"

// savedGuests is the content of lastManagedFile.
type savedGuests struct {
	Boot   string   `json:"boot"`
	Guests []ha.SID `json:"guests"`
}

// lastManaged holds the local guests that were managed when they last had their configuration. After a rollback the
// cluster files no longer show that, so the set is saved for the next LRM of the same boot.
type lastManaged struct {
	guests map[ha.SID]bool
	disk   Disk // nil if the set is kept only in memory
	boot   string
}

// UseDisk loads what the previous LRM has saved since the boot, and saves later changes.
func (inv *Inventory) UseDisk(disk Disk, boot string) {
	inv.lastManaged = lastManaged{disk: disk, boot: boot}
	if err := inv.lastManaged.load(); err != nil {
		inv.round.Logf(ha.LevelWarning, "", "%v", err)
	}
}

func (m *lastManaged) load() error {
	text, err := m.disk.LoadLocal(lastManagedFile)
	var saved savedGuests
	if err == nil && text != nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil {
		return fmt.Errorf("unable to read %s - %w", lastManagedFile, err)
	}
	if saved.Boot != m.boot {
		return nil
	}
	m.guests = make(map[ha.SID]bool, len(saved.Guests))
	for _, sid := range saved.Guests {
		m.guests[sid] = true
	}
	return nil
}

func (m *lastManaged) has(sid ha.SID) bool { return m.guests[sid] }

func (m *lastManaged) isEmpty() bool { return len(m.guests) == 0 }

// replace keeps the map, whose values must all be true.
func (m *lastManaged) replace(guests map[ha.SID]bool) {
	unchanged := maps.Equal(m.guests, guests)
	m.guests = guests
	if unchanged || m.disk == nil {
		return
	}
	if text, err := json.Marshal(savedGuests{Boot: m.boot, Guests: slices.Sorted(maps.Keys(guests))}); err == nil {
		m.disk.SaveLocal(lastManagedFile, text)
	}
}
