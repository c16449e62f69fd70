package feasible

import (
	"regexp"
	"strings"

	"pveha/internal/guestconf"
)

// flawedLine is a line of a guest's configuration that Proxmox VE rejects, or may reject.
type flawedLine struct {
	guestconf.Line
	guestconf.Flaw
}

var keyPattern = regexp.MustCompile(`[a-z]+\d*`)

// intendedKey returns the setting that the line was meant to be, even if it is malformed.
func (l flawedLine) intendedKey() string { return keyPattern.FindString(strings.ToLower(l.Key)) }

// text describes the flaw.
func (l flawedLine) text() string {
	if l.Foreign || l.Malformed {
		return l.Cause
	}
	return "Proxmox VE cannot use '" + l.Key + "': " + l.Cause
}

// flawedLine checks whether the guest would lack a disk or a device because of a line. That is the same on all nodes, so
// it is no doubt, and does not influence the master.
func (k *check) flawedLine(l flawedLine) {
	key := l.intendedKey()
	name := guestconf.Name(key)
	isEmpty := name == "unused" || strings.HasPrefix(l.Value, "none,")
	isNeeded := hasNeeds(k.SID.Type(), name) && !isEmpty
	switch {
	case isNeeded && l.Foreign:
		k.local(Setting, "Proxmox VE may not read its setting '%s': %s", key, l.Cause)
	case isNeeded && k.guest.next[key] == "":
		text := "its next start fails or lacks " + key + ", because Proxmox VE cannot use that line of its configuration"
		k.add(Reason{Verdict: Unknown, Subject: Setting, Text: text, Risk: true})
	case l.Malformed, strings.Contains(l.Value, "\r"):
		k.addUnknown(Setting, "line %d of its configuration is not understood", l.Number)
	}
}
