package storage

import (
	"context"
	"errors"
	"io/fs"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/internal/storagecfg"
)

// guestStorages has the storages on which a guest has a disk, according to one version of its configuration.
type guestStorages struct {
	config   store.Guest
	storages []string
}

// updateUsers finds the HA guests of the cluster that have a disk on each storage. It reads only the configurations
// that have changed.
func (m *Monitor) updateUsers(ctx context.Context) error {
	text, err := m.cfg.Files.Read(ctx, store.ResourcesFile)
	if err != nil {
		return err
	}
	guests, err := m.cfg.Cluster.Guests(ctx)
	if err != nil {
		return err
	}
	resources, _ := hacfg.ParseResources(store.ResourcesFile, text) // the daemon logs the problems
	users, configs := map[string][]ha.SID{}, map[ha.SID]guestStorages{}
	for sid := range resources.ByID {
		current, exists := guests.Named(sid.Name())
		if !exists {
			continue
		}
		known := m.configs[sid]
		if known.config != current {
			if known, err = m.readStorages(ctx, sid, current); err != nil {
				return err
			}
		}
		configs[sid] = known
		for _, id := range known.storages {
			users[id] = append(users[id], sid)
		}
	}
	m.users, m.configs = users, configs
	return nil
}

func (m *Monitor) readStorages(ctx context.Context, sid ha.SID, config store.Guest) (guestStorages, error) {
	volumes, err := storagecfg.Volumes(ctx, m.cfg.Files, sid, config.Node)
	if errors.Is(err, fs.ErrNotExist) { // it has just moved, so the next check reads it
		return guestStorages{}, nil
	}
	found := guestStorages{config: config}
	for _, v := range volumes {
		if v.Attached {
			found.storages = append(found.storages, v.Storage)
		}
	}
	return found, err
}
