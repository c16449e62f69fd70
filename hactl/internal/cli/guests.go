package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/doctor"
	"pveha/hactl/snapshot"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

var (
	// PatternNumber matches the ID of a guest.
	PatternNumber = regexp.MustCompile(`^[0-9]+$`)
	patternPair   = regexp.MustCompile(`^([^\t\n\v\f\r ]+):([^\t\n\v\f\r ]+)$`)
)

// ServiceID is a parsed service ID. The name begins after the last colon, except for an address.
type ServiceID struct {
	SID        ha.SID
	Type, Name string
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
			return ServiceID{}, platform.Errorf("{unable to detect SID from VMID - VM/CT|a resource begins with its type, as unit:web.service does:} %s does not exist", text)
		}
		typ, ok := doctor.ResourceTypes[guest.Type]
		if !ok {
			return ServiceID{}, fmt.Errorf("unknown PVE resource type '%s'", guest.Type)
		}
		return ServiceID{SID: ha.SID(typ + ":" + text), Type: typ, Name: text}, nil
	}
	if sid := ha.SID(text); sid.Type() == ha.AddressType && hacfg.ResourceSchema().Type(ha.AddressType) != nil {
		return ServiceID{SID: sid, Type: sid.Type(), Name: sid.Name()}, nil
	}
	parts := patternPair.FindStringSubmatch(text)
	if parts == nil {
		return ServiceID{}, fmt.Errorf("unable to parse service id '%s'", text)
	}
	return ServiceID{SID: ha.SID(text), Type: parts[1], Name: parts[2]}, nil
}

// Traits reads the configuration of a service's guest.
func (q *Query) Traits(ctx context.Context, sid ha.SID, g store.Guest) (guest.Traits, error) {
	name, err := guest.ConfigName(ha.SID(doctor.ResourceTypes[g.Type]+":"+sid.Name()), g.Node)
	if err != nil {
		return guest.Traits{}, platform.Errorf("resource '%s' has no {guest}", sid)
	}
	raw, err := q.Cluster.Read(ctx, name)
	if err != nil {
		return guest.Traits{}, fmt.Errorf("cannot read %s: %w", snapshot.Path(name), err)
	}
	return guest.ParseTraits(raw), nil
}
