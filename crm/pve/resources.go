package pve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/crm"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// UpdateServices changes services in resources.cfg, all or none.
func (c *CRM) UpdateServices(changes map[ha.SID]crm.ServiceChange) error {
	if len(changes) == 0 {
		return nil
	}
	err := c.changeConfig(func(ctx context.Context) error {
		raw, err := c.Files.Read(ctx, store.ResourcesFile)
		if err != nil && !errors.Is(err, store.ErrAbsent) {
			return err
		}
		resources, _ := hacfg.ParseResources(store.ResourcesFile, raw)
		for _, sid := range slices.Sorted(maps.Keys(changes)) {
			if resources.ByID[sid] == nil {
				return fmt.Errorf("no such resource '%s'", sid)
			}
			if err := resources.Change(sid, fileChange(changes[sid])); err != nil {
				return fmt.Errorf("resource '%s': %w", sid, err)
			}
		}
		text, err := resources.Write()
		if err != nil {
			return err
		}
		return c.Files.Write(ctx, store.ResourcesFile, text)
	})
	if err != nil {
		return fmt.Errorf("update resources config failed: %w", err)
	}
	return nil
}

// fileChange returns a change in the words of resources.cfg.
func fileChange(change crm.ServiceChange) hacfg.Change {
	c := cfgparse.Change{Set: map[string]string{}}
	if change.State != "" {
		c.Set["state"] = string(change.State)
	}
	if change.Failback != nil {
		c.Set["failback"] = "0"
		if *change.Failback {
			c.Set["failback"] = "1"
		}
	}
	if change.DeleteGroup {
		c.Delete = []string{"group"}
	}
	return c
}
