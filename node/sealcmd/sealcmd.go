// Package sealcmd implements "pve-ha-lrm seal" and "pve-ha-lrm unseal", which pve-ha-seal.service runs. They apply
// package [seal] to the local disk, and need neither pmxcfs nor corosync to run.
package sealcmd

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"pveha/internal/clock"
	"pveha/internal/ha"
	"pveha/node"
	"pveha/node/barrier/seal"
)

// exitFailure is the same as for the other commands of the program.
const exitFailure = 255

// Machine is the node on which the commands run.
type Machine struct {
	Root           string // of the file system
	Boot           string // as the LRM gets it
	Clock          clock.Clock
	Stdout, Stderr io.Writer
}

// Seal runs after corosync has stopped, and returns the exit status.
func (m Machine) Seal(args []string) int {
	return m.run(args, command{
		name:    "seal",
		apply:   seal.Close,
		done:    "sealed the record of contacts",
		skipped: "nothing to seal: no LRM has just left a record, or corosync's ring ID is unknown",
	})
}

// Unseal runs before corosync starts, and returns the exit status.
func (m Machine) Unseal(args []string) int {
	return m.run(args, command{
		name:    "unseal",
		apply:   seal.Open,
		done:    "the seal is intact: the record of contacts stays valid",
		skipped: "no intact seal: the record of contacts begins again",
	})
}

type command struct {
	name          string
	apply         func(seal.Disk, seal.Host) (bool, error)
	done, skipped string // the messages for the results of apply
}

func (m Machine) run(args []string, c command) int {
	if len(args) > 0 {
		fmt.Fprintf(m.Stderr, "%s takes no arguments, and is only for pve-ha-seal.service\n", c.name)
		return exitFailure
	}
	// Without a ring ID the command still has to run, because it then removes the record.
	ring, ringErr := readRing(m.Root)
	host := seal.Host{Boot: m.Boot, Now: ha.Instant(m.Clock.Boot() / time.Second), Ring: ring}
	done, err := c.apply(directory(filepath.Join(m.Root, node.DefaultStateDir)), host)
	if err := errors.Join(ringErr, err); err != nil {
		fmt.Fprintf(m.Stderr, "unable to %s the record of contacts - %v\n", c.name, err)
		return exitFailure
	}
	if done {
		fmt.Fprintln(m.Stdout, c.done)
	} else {
		fmt.Fprintln(m.Stdout, c.skipped)
	}
	return 0
}
