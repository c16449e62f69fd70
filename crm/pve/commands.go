package pve

import (
	"context"
	"errors"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// unconfirmed is the content of the command queue after a write that should have emptied the
// queue, but timed out: it may or may not have succeeded. The content is dropped with the
// manager lock, as the next master takes what is in the queue.
type unconfirmed struct{ content string }

// CommandsPending reports whether any command is pending.
func (c *CRM) CommandsPending() (bool, error) {
	raw, err := c.Read(store.CommandsFile)
	return len(raw) > 0 || err == nil && c.unconfirmed.content != "", err
}

// PollCommands implements [crm.CommandPoller].
func (c *CRM) PollCommands() (string, error) {
	pending, err := c.CommandsPending()
	if err != nil {
		return "", err
	}
	if !pending {
		c.expireConfigLock()
		return "", nil
	}
	commands, err := c.takeCommands(c.changeConfig)
	if c.configLockStuck && errors.Is(err, store.ErrHeld) {
		return "", nil
	}
	return commands, err
}

// TakeCommands empties the queue and returns what was in it. A queue that is
// empty is not written. Like the Perl stack, it always waits for the lock.
func (c *CRM) TakeCommands() (string, error) { return c.takeCommands(c.ChangeConfig) }

func (c *CRM) takeCommands(underLock func(change func(ctx context.Context) error) error) (string, error) {
	taken, done := "", false
	err := underLock(func(ctx context.Context) error {
		raw, err := c.Files.Read(ctx, store.CommandsFile)
		if err != nil && !errors.Is(err, store.ErrAbsent) {
			return err
		}
		taken = c.unconfirmed.join(string(raw))
		if len(raw) > 0 {
			if err := c.Files.Write(ctx, store.CommandsFile, []byte{}); err != nil {
				c.unconfirmed.keep(taken, err)
				return err
			}
		}
		done = true
		return nil
	})
	if done {
		if err != nil {
			// Only the lock could not be given back. It will expire.
			c.Logf(ha.LevelWarning, "%v", err)
		}
		c.unconfirmed = unconfirmed{}
		return taken, nil
	}
	return "", err
}

// join returns all pending commands: the unconfirmed ones and those in the queue. If the
// write has failed, the queue still begins with the unconfirmed ones.
func (u *unconfirmed) join(queued string) string {
	if strings.HasPrefix(queued, u.content) {
		return queued
	}
	return u.content + queued
}

// keep stores the content if err leaves open whether the write has succeeded.
func (u *unconfirmed) keep(content string, err error) {
	if errors.Is(err, store.ErrTimeout) || errors.Is(err, store.ErrBusy) ||
		errors.Is(err, context.DeadlineExceeded) {
		u.content = content
	}
}
