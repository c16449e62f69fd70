// Package admin implements the commands of pve-ha-etcd. They create, join, leave, back up and repair a
// cluster, and show and change the files for which ha-manager has no command.
package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"pveha/etcd/internal/settings"
)

// The units of the package.
const (
	memberUnit   = "pve-ha-member.service"
	nodeUnit     = "pve-ha-node.service"
	watchdogUnit = "watchdog-mux.service"
	crmUnit      = "pve-ha-crm.service"
	lrmUnit      = "pve-ha-lrm.service"
)

// Machine is where a command runs.
type Machine struct {
	Place settings.Place
	Host  string // its name as a node
	Root  bool   // the user is root
	// Systemctl runs that command, and waits for it.
	Systemctl func(ctx context.Context, args ...string) error
	// Patience limits each wait for the cluster.
	Patience time.Duration

	In       io.Reader
	Out, Err io.Writer
	Terminal bool // Out is one
	Getenv   func(string) string
}

// Patience is the default timeout for each wait for the cluster.
const Patience = 30 * time.Second

// Systemctl runs the real command.
func Systemctl(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemctl %s: %w\n%s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// final marks an error that a retry cannot fix.
type final struct{ error }

func (f final) Unwrap() error { return f.error }

// retry calls try until it succeeds, its error is final, or the timeout expires.
func (m *Machine) retry(ctx context.Context, try func(ctx context.Context) error) error {
	const pause, limit = 100 * time.Millisecond, 10 * time.Second
	for end := time.Now().Add(m.Patience); ; time.Sleep(pause) {
		once, cancel := context.WithTimeout(ctx, limit)
		err := try(once)
		cancel()
		if err == nil || errors.As(err, new(final)) || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}

// lock keeps a second command from changing the membership of this machine.
func (m *Machine) lock() (unlock func(), err error) {
	if err := os.MkdirAll(m.Place.Data(), 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(m.Place.Data())
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = dir.Close() } // nothing was written
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		unlock()
		return nil, fmt.Errorf("another init, join, leave, restore or recover runs on this machine: %w", err)
	}
	return unlock, nil
}

// stop stops one unit after the other.
func (m *Machine) stop(ctx context.Context, units ...string) error {
	for _, unit := range units {
		if err := m.Systemctl(ctx, "stop", unit); err != nil {
			return err
		}
	}
	return nil
}

// reset stops the member, and removes the settings and the database. The certificates stay.
func (m *Machine) reset(ctx context.Context) error {
	if err := m.Systemctl(ctx, "disable", "--now", memberUnit); err != nil {
		return err
	}
	return removeAll(m.Place.File(), m.Place.Database(), m.Place.Tokens(), m.Place.Joining())
}

// forget removes all that the machine has of its cluster. Certificates for an existing etcd are not its own.
func (m *Machine) forget(ctx context.Context, s *settings.Settings) error {
	p := m.Place
	if err := m.reset(ctx); err != nil || !s.Embedded() {
		return err
	}
	return removeAll(p.CAKey(), p.CACert(), p.Key(), p.Cert(), p.Members())
}

func removeAll(names ...string) error {
	for _, name := range names {
		if err := os.RemoveAll(name); err != nil {
			return err
		}
	}
	return nil
}
