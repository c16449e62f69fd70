package pve

import (
	"context"
	"errors"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// changeConfig runs change under the lock of the HA configuration. The master waits for that lock only once.
// If it waits in vain, it makes single tries until the lock is free again, so that a stuck lock does not slow
// down its rounds. The error is then [store.ErrHeld].
func (c *CRM) changeConfig(change func(ctx context.Context) error) error {
	taken := false
	locked := func(ctx context.Context) error {
		taken = true
		return change(ctx)
	}
	var err error
	if c.configLockStuck {
		err = c.Files.TryDomain(c.Context(), store.HADomain, locked)
	} else {
		err = c.ChangeConfig(locked)
	}
	switch {
	case taken:
		c.noteConfigLockFree()
	case errors.Is(err, store.ErrHeld):
		c.noteConfigLockStuck(err)
	}
	return err
}

// expireConfigLock lets the lock of the configuration expire if its holder has died. pmxcfs removes a lock only
// on request, and ha-manager does not live long enough to remove one that pmxcfs keeps for too long.
func (c *CRM) expireConfigLock() {
	stamp, err := c.Files.NodeLock(store.DomainLock(store.HADomain)).Stamp(c.Context())
	switch {
	case err != nil: // the next round looks again
	case stamp == 0:
		c.noteConfigLockFree()
	default:
		nothing := func(context.Context) error { return nil }
		_ = c.Files.TryDomain(c.Context(), store.HADomain, nothing) // a refusal has requested the expiry
	}
}

func (c *CRM) noteConfigLockStuck(err error) {
	if !c.configLockStuck {
		c.Logf(ha.LevelWarning, "%v - commands stay queued until the lock is free, fencing and recovery continue", err)
	}
	c.configLockStuck = true
}

func (c *CRM) noteConfigLockFree() {
	if c.configLockStuck {
		c.Logf(ha.LevelInfo, "lock '%s' is free again", store.DomainLock(store.HADomain))
	}
	c.configLockStuck = false
}
