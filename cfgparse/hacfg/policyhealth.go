package hacfg

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"pveha/internal/ha"
)

// forUnits reports whether a health policy is meant for units, which need less time than a guest.
func (p *Policy) forUnits() bool {
	return p.TCP != "" || p.HTTP != "" || p.Services != nil && !slices.ContainsFunc(p.Services, func(n Named) bool { return !n.SID.Guestless() })
}

// SilenceOf returns the silence after which a service is dead. A guest never gets less than the default.
func (p *Policy) SilenceOf(sid ha.SID) ha.Seconds {
	if sid.Guestless() {
		return p.Silence
	}
	return max(p.Silence, DefaultSilence)
}

// CrashLimit returns after how many crashes within an hour a service moves on, 0 for never. p is its health policy, or nil.
func (p *Policy) CrashLimit(sid ha.SID) int {
	switch {
	case p != nil && p.MaxCrashes != nil:
		return *p.MaxCrashes
	case sid.Type() == ha.UnitType:
		return DefaultUnitCrashes
	}
	return 0
}

// MoveDelay returns after how many seconds a service leaves a node that lacks its link or storage, 0 for never. p is
// its health policy, or nil.
func (p *Policy) MoveDelay(sid ha.SID) ha.Seconds {
	switch {
	case p != nil && p.MoveAfter != nil:
		return *p.MoveAfter
	case sid.Type() == ha.AddressType:
		return DefaultAddressMoveDelay
	}
	return 0
}

var interfacePattern = regexp.MustCompile(`^[a-zA-Z0-9_.-]{1,15}$`)

func checkInterface(name string) error {
	if !interfacePattern.MatchString(name) {
		return fmt.Errorf("%q is not the name of a network interface, such as eth1", name)
	}
	return nil
}

func checkMountPoint(name string) error {
	if !path.IsAbs(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return fmt.Errorf("%q is not the absolute path of a mount point, such as /srv/data", name)
	}
	return nil
}

const hostPattern = `(?:[a-zA-Z0-9_][a-zA-Z0-9_.-]*|\[[0-9a-fA-F:.]+\])`

var (
	tcpPattern  = regexp.MustCompile(`^(?:` + hostPattern + `:)?([0-9]+)$`)
	httpPattern = regexp.MustCompile(`^https?://` + hostPattern + `(?::([0-9]+))?(?:[/?](?:[^%[:^graph:]]|%[0-9a-fA-F]{2})*)?$`)
)

// hasPort reports whether a text matches a pattern, and has a valid port if any.
func hasPort(pattern *regexp.Regexp, text string) bool {
	m := pattern.FindStringSubmatch(text)
	if len(m) < 2 || m[1] == "" {
		return m != nil
	}
	port, err := strconv.ParseUint(m[1], 10, 16)
	return err == nil && port > 0
}

func checkTCP(text string) error {
	if !hasPort(tcpPattern, text) {
		return fmt.Errorf("%q is not a port, alone or with its host, such as 5432 or 192.0.2.10:5432", text)
	}
	return nil
}

func checkHTTP(text string) error {
	if !hasPort(httpPattern, text) {
		return fmt.Errorf("%q is not an address such as http://192.0.2.10/", text)
	}
	return nil
}
