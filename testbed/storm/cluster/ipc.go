package cluster

import (
	"context"
	"errors"
	"slices"
	"syscall"

	"pveha/internal/store"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
	"pveha/testbed/cfsemu"
)

// ipc is the IPC of pmxcfs for a process of a node.
type ipc struct{ *Process }

var _ pmxcfsio.IPC = ipc{}

// ask sends a request. If pmxcfs does not answer, it ends with the context.
func (i ipc) ask(ctx context.Context, request func(cfsemu.IPC) ([]byte, error)) ([]byte, error) {
	if i.Dead() {
		return nil, errDead
	}
	i.enter()
	if stall := i.Host.StalledUntil - i.Host.Cluster.Loop.Now(); stall > 0 {
		if err := i.Clock().Sleep(ctx, stall); err != nil {
			return nil, err
		}
	}
	data, err := request(i.Host.Emu.IPC())
	var errno syscall.Errno
	if errors.As(err, &errno) && errno != syscall.ECONNREFUSED {
		return nil, &ipcc.RequestError{Errno: errno}
	}
	return data, err
}

// Versions implements [pmxcfsio.IPC].
func (i ipc) Versions(ctx context.Context) ([]byte, error) {
	return i.ask(ctx, cfsemu.IPC.FSVersion)
}

// ClusterInfo implements [pmxcfsio.IPC].
func (i ipc) ClusterInfo(ctx context.Context) ([]byte, error) {
	return i.ask(ctx, cfsemu.IPC.ClusterInfo)
}

// GuestList implements [pmxcfsio.IPC].
func (i ipc) GuestList(ctx context.Context) ([]byte, error) {
	return i.ask(ctx, cfsemu.IPC.GuestList)
}

// Usage implements [pmxcfsio.IPC].
func (i ipc) Usage(ctx context.Context) ([]byte, error) {
	return i.ask(ctx, cfsemu.IPC.RRDDump)
}

// Status implements [pmxcfsio.IPC].
func (i ipc) Status(ctx context.Context, node, name string) ([]byte, error) {
	return i.ask(ctx, func(n cfsemu.IPC) ([]byte, error) { return n.Status(node, name) })
}

// SetStatus publishes a value, with the zero byte that the real client appends.
func (i ipc) SetStatus(ctx context.Context, name string, value []byte) error {
	_, err := i.ask(ctx, func(n cfsemu.IPC) ([]byte, error) { return nil, n.SetStatus(name, append(slices.Clone(value), 0)) })
	i.Host.Cluster.trigger.noteEffect()
	return err
}

// ReadFile implements [pmxcfsio.IPC].
func (i ipc) ReadFile(ctx context.Context, path string) ([]byte, error) {
	data, err := i.ask(ctx, func(n cfsemu.IPC) ([]byte, error) { return n.Config(path) })
	i.HasReadStatus = i.HasReadStatus || err == nil && path == store.ManagerStatusFile
	return data, err
}

// GuestProperties implements [pmxcfsio.IPC].
func (i ipc) GuestProperties(ctx context.Context, vmid uint32, properties []string) ([]byte, error) {
	return i.ask(ctx, func(n cfsemu.IPC) ([]byte, error) { return n.GuestProperties(vmid, properties...) })
}
