//go:build e2e

package storage

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A container has the unit and the monitor of the bed. Its payload is replaced by one that has its own namespaces,
// its volume as its root and a port on its bridge, and that behaves like testdata/guest.s.
const (
	containerMonitor = "lxc-standin" // the name under which the bed starts the payload
	containerInit    = "container-init"

	// The files in the root of a container.
	bootsFile   = "boots" // it grows by one byte with each boot
	busyFile    = "busy"  // it exists if the container is busy
	counterFile = "counter"

	heartbeatInterval = time.Second / 2
)

// startContainer gets "-id ID", and ends with the container.
func startContainer(args []string) error {
	id, err1 := strconv.Atoi(args[1])
	config, err2 := os.ReadFile("/var/lib/lxc/" + args[1] + "/config")
	var root, bridge string
	_, err3 := fmt.Sscan(string(config), &root, &bridge)
	group := "/sys/fs/cgroup/lxc/" + args[1]
	if err := errors.Join(err1, err2, err3, os.MkdirAll(group, 0o755)); err != nil {
		return err
	}
	heartbeats, err := net.DialUDP("udp4", nil, &net.UDPAddr{IP: net.ParseIP(observerAddress), Port: heartbeatPort(id)})
	if err != nil {
		return err
	}
	socket, err1 := heartbeats.File()
	cgroup, err2 := os.Open(group)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	defer cgroup.Close()
	first := &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{containerInit, root, "/var/lib/lxc/" + args[1] + "/rootfs"},
		Stderr: os.Stderr, ExtraFiles: []*os.File{socket},
		SysProcAttr: &syscall.SysProcAttr{
			Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS | unix.CLONE_NEWNET, UseCgroupFD: true, CgroupFD: int(cgroup.Fd()),
		},
	}
	if err := first.Start(); err != nil {
		return err
	}
	const plug = `ip link add "$1" up master "$2" type veth peer name eth0 netns "$3" && nsenter -t "$3" -n ip link set eth0 up`
	port := fmt.Sprintf("veth%di0", id)
	if err := shell(plug, port, bridge, strconv.Itoa(first.Process.Pid)); err != nil {
		return errors.Join(err, first.Process.Kill())
	}
	return first.Wait()
}

// enterRoot makes a directory or a block device the root of this mount namespace.
func enterRoot(volume, dir string) error {
	info, err := os.Stat(volume)
	if err := errors.Join(err, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")); err != nil {
		return err
	}
	if info.IsDir() {
		err = unix.Mount(volume, dir, "", unix.MS_BIND, "")
	} else {
		err = unix.Mount(volume, dir, "ext4", 0, "")
	}
	if err != nil {
		return fmt.Errorf("mount %s: %w", volume, err)
	}
	if err := errors.Join(os.Chdir(dir), os.MkdirAll("proc", 0o755)); err != nil {
		return err
	}
	return errors.Join(unix.Mount("proc", "proc", "proc", 0, ""), unix.PivotRoot(".", "."), unix.Unmount(".", unix.MNT_DETACH))
}

// appendByte writes a byte through to the disk, and returns the new size of the file.
func appendByte(name string) (int64, error) {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_SYNC, 0o644)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if _, err := file.WriteString("."); err != nil {
		return 0, err
	}
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// runContainer is the first process of a container. It gets its volume and a directory to mount it on.
func runContainer(args []string) error {
	shutdown := make(chan os.Signal, 1)
	signal.Notify(shutdown, unix.SIGTERM)
	if err := enterRoot(args[0], args[1]); err != nil {
		return err
	}
	boot, err := appendByte(bootsFile)
	if err != nil {
		return err
	}
	var completed atomic.Int64
	go func() {
		socket := os.NewFile(3, "heartbeats")
		for range time.Tick(heartbeatInterval) {
			_, _ = socket.Write([]byte{byte(2*boot + completed.Swap(0))}) // the test misses one that fails
		}
	}()
	_, err = os.Stat(busyFile)
	for busy := err == nil; ; {
		select {
		case <-shutdown:
			_, err := appendByte(counterFile)
			return err
		case <-time.After(time.Second):
		}
		if !busy {
			continue
		}
		if _, err := appendByte(counterFile); err == nil {
			completed.Store(1)
		}
	}
}
