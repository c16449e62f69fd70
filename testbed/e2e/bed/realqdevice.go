package bed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	qdeviceUnit  = "corosync-qdevice"
	qnetdAddress = "10.99.0.101"
	qnetdPort    = 5403
)

// qdeviceConf is what pvecm qdevice setup writes for an even number of nodes, but without
// TLS: PVE/CLI/pvecm.pm.
const qdeviceConf = `  device {
    model: net
    net {
      algorithm: ffsplit
      host: ` + qnetdAddress + `
      tls: off
    }
    votes: 1
  }
`

// qnetd is the host of a QDevice. It has its own cable to the switch, and runs only
// corosync-qnetd, from the same Debian as the nodes.
//
// The kernel outlives the power cut of a node, and closes its connection. So this server
// learns of the cut at once, where a real one waits for a heartbeat.
type qnetd struct {
	cluster *Cluster
	server  *exec.Cmd // nil until it runs
}

func (q *qnetd) scope() string { return q.cluster.tag + "qnetd" }

func (q *qnetd) path(name string) string { return q.cluster.path("qnetd", name) }

// start creates the host, and waits until its server listens.
func (q *qnetd) start() error {
	c := q.cluster
	for _, sub := range []string{"disk/run/corosync-qnetd", "work", "root"} {
		if err := os.MkdirAll(q.path(sub), 0o755); err != nil {
			return err
		}
	}
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", c.lab.root("root"), q.path("disk"), q.path("work"))
	if err := unix.Mount("overlay", q.path("root"), "overlay", 0, options); err != nil {
		return fmt.Errorf("disk of the QDevice: %w", err)
	}
	if err := c.plug(q.scope(), c.tag+"vq", qnetdAddress); err != nil {
		return err
	}
	log, err := os.Create(q.path("log"))
	if err != nil {
		return err
	}
	defer log.Close()
	server := exec.Command("ip", "netns", "exec", q.scope(), "chroot", q.path("root"),
		"/usr/bin/corosync-qnetd", "-f", "-4", "-s", "off", "-l", qnetdAddress)
	server.Stdout, server.Stderr = log, log
	if err := server.Start(); err != nil {
		return err
	}
	q.server = server
	var ended bool
	err = c.Eventually(func() (bool, error) {
		// A process that has ended has no network.
		sockets, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", server.Process.Pid))
		ended = err != nil
		return ended || strings.Contains(string(sockets), fmt.Sprintf(":%04X ", qnetdPort)), nil
	})
	if err != nil || ended {
		return errors.Join(fmt.Errorf("corosync-qnetd does not listen: %s", orError(os.ReadFile(log.Name()))), err)
	}
	return nil
}

// remove removes the host, also after start has failed.
func (q *qnetd) remove() error {
	var problems []error
	if q.server != nil {
		problems = append(problems, q.server.Process.Kill())
		_ = q.server.Wait() // it was killed
	}
	if err := unix.Unmount(q.path("root"), unix.MNT_DETACH); err != nil {
		problems = append(problems, fmt.Errorf("disk of the QDevice: %w", err))
	}
	return errors.Join(append(problems, ip("netns del "+q.scope()))...)
}
