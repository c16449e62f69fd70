package linkwatch

import (
	"maps"
	"regexp"
	"slices"
	"time"

	"pveha/internal/ha"
)

// Proxmox VE creates the devices of a guest, and the bridge of its VLAN tag, in several steps. A fault of these is
// therefore reported only when it lasts. They are not reported while they work, so that a guest that starts or stops
// causes no write of the node's status.
const (
	changeTime = 3 * time.Second
	// firstPlugTime is longer, because QEMU creates a tap device and then starts a Perl script to connect it.
	firstPlugTime = 30 * time.Second
)

// guestPath matches the devices that must each be the port of a bridge for a guest's network device to work. It
// captures the VMID and the number of the setting netN (pve-common, Network.pm tap_plug).
var guestPath = regexp.MustCompile(`^(?:tap|veth|fwln|fwpr)([0-9]+)[iop]([0-9]+)$`)

// guestLink is the state of a guest's network device, or of the bridge of a tag.
type guestLink struct {
	fault          string
	faultBegan     time.Time
	neverConnected bool // it is a device that has not been connected since it was created
	lasts          bool
}

// guestLinks is indexed by the keys of [ha.Conditions.Links]. It is nil before the first evaluation.
type guestLinks map[string]guestLink

// next returns the state after an evaluation, and when it must be called again, or the zero time.
func (links guestLinks) next(e evaluation, now time.Time) (current guestLinks, due time.Time) {
	current = guestLinks{}
	bridgeDeleted := len(e.deletedBridges()) > 0
	advance := func(key, fault string, isDevice bool) {
		l, existed := links[key]
		if fault == "" {
			current[key] = guestLink{}
			return
		}
		if l.fault == "" {
			l = guestLink{faultBegan: now, neverConnected: isDevice && !existed && links != nil}
		}
		l.fault = fault
		reportAt := l.faultBegan.Add(changeTime)
		if l.neverConnected {
			reportAt = l.faultBegan.Add(firstPlugTime)
		}
		explained := isDevice && !l.neverConnected && bridgeDeleted
		l.lasts = l.lasts || explained || !now.Before(reportAt)
		if !l.lasts {
			due = earlier(due, reportAt)
		}
		current[key] = l
	}
	for key, fault := range e.guestDeviceFaults() {
		advance(key, fault, true)
	}
	for name, fault := range e.tagBridgeFaults() {
		advance(name, fault, false)
	}
	return current, due
}

// addFaults adds the faults that last, up to the limit for the size of the status.
func (links guestLinks) addFaults(observed map[string]observation) {
	added := 0
	for _, key := range slices.Sorted(maps.Keys(links)) {
		if links[key].lasts && added < maxBridges {
			observed[key] = faulty(links[key].fault)
			added++
		}
	}
}

// guestDeviceFaults has an entry for each network device of a guest, which is "" if it is connected.
func (e evaluation) guestDeviceFaults() map[string]string {
	faults := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(e.byName)) {
		match := guestPath.FindStringSubmatch(name)
		if len(match) < 3 {
			continue
		}
		key := ha.GuestLinkKey(match[1], "net"+match[2])
		fault := faults[key]
		if fault == "" && e.byName[name].master == 0 {
			fault = name + " is on no bridge"
		}
		faults[key] = fault
	}
	return faults
}

// tagBridgeFaults has an entry for the bridge of each tag, which is "" unless it has a fault that its parent lacks.
func (e evaluation) tagBridgeFaults() map[string]string {
	faults := map[string]string{}
	for name, l := range e.byName {
		parent := e.parentOf(l)
		if parent == "" {
			continue
		}
		faults[name] = ""
		if own := e.ofInterface(name); e.ofInterface(parent).fault == "" {
			faults[name] = own.fault
		}
	}
	return faults
}

// earlier returns the earlier of two times, of which a zero one does not count.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
