package subcmd

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// Traits reads the configuration of a service's guest.
func (q *Query) Traits(ctx context.Context, sid ha.SID, g Guest) (guest.Traits, error) {
	typ, _ := ResourceType(g.Type) // then there is no name
	name, err := guest.ConfigName(ha.SID(typ+":"+sid.Name()), g.Node)
	if err != nil {
		return guest.Traits{}, fmt.Errorf("resource '%s' has no guest", sid)
	}
	raw, err := q.Cluster.Read(ctx, name)
	if err != nil {
		return guest.Traits{}, fmt.Errorf("cannot read %s: %w", Path(name), err)
	}
	return guest.ParseTraits(raw), nil
}

var (
	PatternNumber = regexp.MustCompile(`^[0-9]+$`)
	patternPair   = regexp.MustCompile(`^([^\t\n\v\f\r ]+):([^\t\n\v\f\r ]+)$`)
)

// ServiceID is a parsed service ID. The name begins after the last colon.
type ServiceID struct {
	SID       ha.SID
	Typ, Name string
}

// ServiceID parses a service ID, or looks up the ID of a guest.
func (q *Query) ServiceID(ctx context.Context, text string) (ServiceID, error) {
	text = strings.TrimSuffix(text, "\n")
	if PatternNumber.MatchString(text) {
		guests, err := q.Guests(ctx)
		if err != nil {
			return ServiceID{}, err
		}
		guest, ok := guests[text]
		if !ok {
			return ServiceID{}, fmt.Errorf("unable to detect SID from VMID - VM/CT %s does not exist", text)
		}
		typ, err := ResourceType(guest.Type)
		if err != nil {
			return ServiceID{}, err
		}
		return ServiceID{SID: ha.SID(typ + ":" + text), Typ: typ, Name: text}, nil
	}
	parts := patternPair.FindStringSubmatch(text)
	if parts == nil {
		return ServiceID{}, fmt.Errorf("unable to parse service id '%s'", text)
	}
	return ServiceID{SID: ha.SID(text), Typ: parts[1], Name: parts[2]}, nil
}

// ResourceType returns the resource type for the type of a guest.
func ResourceType(guest string) (string, error) {
	switch guest {
	case string(pmxcfsio.GuestQemu):
		return "vm", nil
	case string(pmxcfsio.GuestLXC):
		return "ct", nil
	case string(pmxcfsio.GuestUnit):
		return ha.UnitType, nil
	}
	return "", fmt.Errorf("unknown PVE resource type '%s'", guest)
}
