package snapshot

import (
	"context"
	"strconv"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// PropertySource is a [Source] that can search the configurations of all guests in one call.
type PropertySource interface {
	GuestProperties(ctx context.Context, properties []string) (map[uint32]map[string]string, error)
}

// nameSettings has the setting that holds the name of each type of guest.
var nameSettings = map[store.GuestType]string{store.GuestQemu: "name", store.GuestLXC: "hostname"}

// ReadNames adds the names of the guests. They come from the configurations, so those of a lost node are known too.
// If they cannot be read, no guest has a name.
func (s *Snapshot) ReadNames(ctx context.Context, source PropertySource) {
	if len(s.Services) == 0 || s.TimedOut() {
		return
	}
	all, err := source.GuestProperties(ctx, []string{nameSettings[store.GuestQemu], nameSettings[store.GuestLXC]})
	if err != nil {
		return
	}
	s.names = map[string]string{}
	for number, properties := range all {
		id := strconv.FormatUint(uint64(number), 10)
		s.names[id] = properties[nameSettings[s.Guests[id].Type]]
	}
}

// GuestName returns the name that a user has given to a guest, or "". It needs [Snapshot.ReadNames].
func (s *Snapshot) GuestName(sid ha.SID) string { return s.names[sid.Name()] }
