package guest

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"math"
	"strconv"
	"strings"

	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// Traits are the settings of a guest that policies go by.
type Traits struct {
	Startup Startup
	// BadStartup is the setting "startup" if it is invalid, and so has no effect.
	BadStartup string
	Tags       []string // as they are written: Proxmox VE protects a registered tag only in its own spelling
	Agent      bool     // a VM with a port for the guest agent
	// Mark tells this guest from a later one with the same ID. It is "" if no setting does.
	Mark string
	// Unread means that the configuration could not be read, so that the rest says nothing.
	Unread bool
}

// Startup is the setting "startup". Times are in seconds.
type Startup struct {
	Order *int        // nil: after all that have one
	Up    ha.Seconds  // pause after its start
	Down  *ha.Seconds // timeout of its shutdown; nil: the default
}

// Rank returns the order as a number that sorts.
func (s Startup) Rank() int {
	if s.Order == nil {
		return math.MaxInt
	}
	return *s.Order
}

// ParseStartup reads a value such as "order=2,up=30,down=120". As in Proxmox VE, one invalid part
// voids the whole.
func ParseStartup(value string) (s Startup, valid bool) {
	if value == "0" { // false in Perl
		return Startup{}, false
	}
	for part := range strings.SplitSeq(value, ",") {
		if strings.TrimSpace(part) == "" {
			continue
		}
		key, digits, named := strings.Cut(part, "=")
		if !named {
			key, digits = "order", part
		}
		if digits == "" || strings.Trim(digits, "0123456789") != "" {
			return Startup{}, false
		}
		n, _ := strconv.ParseInt(digits, 10, 32) // too many digits give the largest
		switch key {
		case "order":
			s.Order = new(int(n))
		case "up":
			s.Up = ha.Seconds(n)
		case "down":
			s.Down = new(ha.Seconds(n))
		default:
			return Startup{}, false
		}
	}
	return s, true
}

// ParseTraits reads the main section of a guest's configuration.
func ParseTraits(config []byte) Traits {
	values := maps.Collect(guestconf.Current(string(config)))
	t := Traits{Mark: markOf(values)}
	var valid bool
	t.Startup, valid = ParseStartup(values["startup"])
	if !valid {
		t.BadStartup = strings.Clone(values["startup"])
	}
	if tags := values["tags"]; tags != "" {
		t.Tags = strings.FieldsFunc(strings.Clone(tags), func(r rune) bool { return strings.ContainsRune(";, \t", r) })
	}
	t.Agent = guestconf.IsTrue(guestconf.Options(values["agent"], "enabled")["enabled"])
	return t
}

// identitySettings are values that Proxmox VE makes up when it creates or clones a guest, and that a
// migration and a restore without "unique" keep: a VM's UUID or time of creation, a container's
// first MAC address. A container has nothing better. "vmgenid" would not do: a rollback changes it.
var identitySettings = []struct{ setting, part string }{{"smbios1", "uuid="}, {"meta", "ctime="}, {"net0", "hwaddr="}}

func markOf(values map[string]string) string {
	for _, b := range identitySettings {
		for part := range strings.SplitSeq(values[b.setting], ",") {
			if strings.HasPrefix(part, b.part) {
				sum := sha256.Sum256([]byte(strings.ToLower(part)))
				return hex.EncodeToString(sum[:4])
			}
		}
	}
	return ""
}
