// Package guest works with the configuration files of guests in the cluster file
// system. A guest belongs to the node whose directory has its file.
package guest

import (
	"fmt"
	"regexp"
	"strings"

	"pveha/internal/ha"
)

// kind describes a type of guest.
type kind struct {
	serviceType string // "vm" of "vm:100"
	dir         string // of the configuration, below nodes/NODE
	section     *regexp.Regexp
}

// kinds are the types of services that have guests.
var kinds = []kind{
	// In the configuration of a VM, every line in brackets begins a section.
	{serviceType: "vm", dir: "qemu-server", section: regexp.MustCompile(`^\[[^\]]*\]\s*$`)},
	// In that of a container, only certain names do. Other lines in brackets belong to
	// the section before them.
	{serviceType: "ct", dir: "lxc", section: regexp.MustCompile(`(?i)^\[(pve:pending|[a-z][a-z0-9_-]+)\]\s*$`)},
}

// unitKind is for units and addresses. They are no guests, but have a file that tells their owner. That is empty.
var unitKind = kind{serviceType: ha.UnitType, dir: "units", section: kinds[0].section}

func kindOf(serviceType string) (kind, error) {
	if serviceType == ha.UnitType || serviceType == ha.AddressType {
		return unitKind, nil
	}
	return guestKind(serviceType)
}

func guestKind(serviceType string) (kind, error) {
	for _, k := range kinds {
		if k.serviceType == serviceType {
			return k, nil
		}
	}
	return kind{}, fmt.Errorf("unknown resource type '%s'", serviceType)
}

// CheckType returns an error if services of this type are not guests.
func CheckType(serviceType string) error {
	_, err := guestKind(serviceType)
	return err
}

// ConfigName returns the name of a guest's configuration file on a node, below the root
// of the cluster file system. It fails for a service that is neither a guest nor a unit.
func ConfigName(sid ha.SID, node string) (string, error) {
	k, err := kindOf(sid.Type())
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("nodes/%s/%s/%s.conf", node, k.dir, strings.ReplaceAll(sid.Name(), "/", "+")), nil
}
