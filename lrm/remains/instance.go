package remains

import (
	"cmp"
	"fmt"
	"slices"
)

// Instance is what one run of a service uses.
type Instance struct {
	// Main is QEMU, or the init process of a container. It is zero if there is none.
	Main Process
	// Helpers are terminated if they outlive the main process.
	Helpers []Process
	// Group is the directory of a control group that must become empty, or "".
	Group string
	// Peers are the remote addresses of TCP connections, as /proc/net/tcp shows them.
	Peers   []string
	Volumes []Volume
}

// Add adds everything of another instance except its main process.
func (in *Instance) Add(more Instance) {
	in.Group = cmp.Or(more.Group, in.Group)
	in.Helpers = union(in.Helpers, more.Helpers)
	in.Peers = union(in.Peers, more.Peers)
	in.Volumes = union(in.Volumes, more.Volumes)
}

func union[T comparable](all, more []T) []T {
	for _, item := range more {
		if !slices.Contains(all, item) {
			all = append(all, item)
		}
	}
	return all
}

// Remains returns the first thing that can still write, or "". Unlike [Tracker.Check], it flushes the volumes itself,
// and blocks for as long as a storage hangs.
func (in *Instance) Remains() (string, error) {
	if remains, err := in.activity(); err != nil || remains != "" {
		return remains, err
	}
	for _, v := range in.Volumes {
		if !v.flush() {
			return v.pendingText(), nil
		}
	}
	return "", nil
}

// activity describes a process or a connection that remains, or returns "". It must be "" before the flush, because a
// process could dirty more pages.
func (in *Instance) activity() (string, error) {
	for _, p := range append([]Process{in.Main}, in.Helpers...) {
		if !p.Ended() {
			return fmt.Sprintf("process %d does not exit", p.PID), nil
		}
	}
	members, err := GroupMembers(in.Group)
	if err != nil || len(members) > 0 {
		return "its processes do not exit", err
	}
	sending, err := hasUnsentData(in.Peers)
	if err != nil || sending {
		return "a connection to its storage has unsent data", err
	}
	return "", nil
}
