package launch

import (
	"fmt"

	"pveha/internal/daemon"
	"pveha/internal/store"
	"pveha/node"
	"pveha/pmxcfsio"
	"pveha/pmxcfsio/ipcc"
)

// Cluster is the cluster store as a process of a node has opened it.
type Cluster struct {
	Node  string
	Files store.Store
	Close func()
}

// OpenStore opens the store of the program.
func (p *Program) OpenStore() (Cluster, error) {
	if p.Store == nil {
		return OpenPmxcfs()
	}
	return p.Store()
}

// OpenPmxcfs opens the store of Proxmox VE.
func OpenPmxcfs() (Cluster, error) {
	name, err := daemon.NodeName()
	if err != nil {
		return Cluster{}, err
	}
	ipc := ipcc.New(ipcc.Config{})
	files, err := pmxcfsio.New(pmxcfsio.Config{IPC: ipc})
	if err != nil {
		return Cluster{}, fmt.Errorf("cluster file system: %w", err)
	}
	return Cluster{Node: name, Files: node.Pmxcfs{FS: files}, Close: func() { _ = ipc.Close() }}, nil // the process ends
}
