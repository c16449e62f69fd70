package bed

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"
)

// The name and the address of the [Host].
const (
	HostName    = "pvehost"
	hostAddress = "10.99.0.210"
)

// Host is a Proxmox VE whose VMs are the nodes of a nested cluster. Unlike the other nodes of
// the test bed, these boot again by themselves after a reset by their watchdog.
type Host struct {
	cluster *Cluster
	vms     map[string]*Node // by VMID

	mu      sync.Mutex
	stopped map[*Node]bool // by the host
	resets  []Reset
}

// Reset is a reset of a node by its watchdog.
type Reset struct {
	Node string
	At   time.Time
}

// AddHost makes the nodes the VMs of a host, with VMIDs in ascending order from the given one.
// They can resolve its name, and a user with the role PVEVMUser can log in to its API.
func (c *Cluster) AddHost(firstVMID int, user, password string) (*Host, error) {
	h := &Host{cluster: c, vms: map[string]*Node{}, stopped: map[*Node]bool{}}
	hosts := c.hosts() + hostAddress + " " + HostName + "\n"
	for i, n := range c.nodes {
		h.vms[strconv.Itoa(firstVMID+i)] = n
		if err := os.WriteFile(n.Disk("etc/hosts"), []byte(hosts), 0o644); err != nil {
			return nil, err
		}
		go h.bootAfterResets(n)
	}
	if err := h.serveAPI(user, password); err != nil {
		return nil, err
	}
	return h, nil
}

func (h *Host) vm(vmid string) (*Node, error) {
	n, exists := h.vms[vmid]
	if !exists {
		return nil, fmt.Errorf("%s has no VM %s", HostName, vmid)
	}
	return n, nil
}

// Stop is "qm stop".
func (h *Host) Stop(vmid string) error {
	n, err := h.vm(vmid)
	if err != nil {
		return err
	}
	n.PowerCut()
	h.setStopped(n, true)
	return nil
}

// Start is "qm start", which does not wait for the boot: vm_start in QemuServer.pm of qemu-server 9.2.6.
func (h *Host) Start(vmid string) error {
	n, err := h.vm(vmid)
	if err != nil {
		return err
	}
	if h.runs(n) {
		return fmt.Errorf("VM %s already running", vmid)
	}
	h.setStopped(n, false)
	go h.boot(n)
	return nil
}

// TapDown sets the tap device of a VM down. The card in the VM keeps its carrier, which only
// the option link_down would take away: QemuServer.pm of qemu-server 9.2.6.
func (h *Host) TapDown(vmid string) error {
	n, err := h.vm(vmid)
	if err != nil {
		return err
	}
	if err := ip("link set " + n.link() + " nomaster"); err != nil {
		return err
	}
	return h.cluster.fs.cut(n)
}

// TapUp reverses TapDown.
func (h *Host) TapUp(vmid string) error {
	n, err := h.vm(vmid)
	if err != nil {
		return err
	}
	if err := ip("link set " + n.link() + " master " + h.cluster.bridge()); err != nil {
		return err
	}
	return h.cluster.fs.mend(n)
}

// Resets returns all resets so far.
func (h *Host) Resets() []Reset {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.resets)
}

func (h *Host) setStopped(n *Node, stopped bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopped[n] = stopped
}

// runs reports whether the QEMU of a node exists. It outlasts a reboot and a reset, because
// qemu-server passes -no-reboot only on request.
func (h *Host) runs(n *Node) bool {
	if n.On() {
		return true
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	ended := n.ended.Load()
	poweredItselfOff := ended != nil && ended.Success()
	return !h.stopped[n] && !poweredItselfOff
}

// boot lets a boot take any time, because that of a disconnected node waits for quorum.
func (h *Host) boot(n *Node) {
	err := h.cluster.bootOnce(n)
	if err != nil && !errors.Is(err, errBootHangs) && !h.cluster.closing() {
		h.cluster.problem(err)
	}
}

func (h *Host) bootAfterResets(n *Node) {
	var last time.Time
	for !h.cluster.closing() {
		time.Sleep(100 * time.Millisecond)
		fired := n.WatchdogFired()
		if fired.Equal(last) || n.On() {
			continue
		}
		last = fired
		h.mu.Lock()
		h.resets = append(h.resets, Reset{Node: n.Name, At: fired})
		h.mu.Unlock()
		go h.boot(n)
	}
}
