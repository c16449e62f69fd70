package storage

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/internal/storagecfg"
)

// guestStorages has the storages on which a guest has a disk, according to one version of its configuration.
type guestStorages struct {
	config   store.Guest
	storages []string
	files    []string // see [storagecfg.NodeFiles]
}

// resourceList has the IDs in resources.cfg.
type resourceList struct {
	text []byte
	sids []ha.SID
}

// update parses the file if it has changed.
func (l *resourceList) update(text []byte) {
	if !bytes.Equal(l.text, text) {
		resources, _ := hacfg.ParseResources(store.ResourcesFile, text) // the daemon logs the problems
		*l = resourceList{text: text, sids: slices.Collect(maps.Keys(resources.ByID))}
	}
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
	m.resources.update(text)
	users, configs := map[string][]ha.SID{}, map[ha.SID]guestStorages{}
	for _, sid := range m.resources.sids {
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
	text, err := storagecfg.ReadConfig(ctx, m.cfg.Files, sid, config.Node)
	if errors.Is(err, fs.ErrNotExist) { // it has just moved, so the next check reads it
		return guestStorages{}, nil
	}
	found := guestStorages{config: config, files: storagecfg.NodeFiles(sid.Type(), text)}
	for _, v := range storagecfg.VolumesIn(sid.Type(), text) {
		if v.Attached {
			found.storages = append(found.storages, v.Storage)
		}
	}
	return found, err
}
