package bed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"pveha/pmxcfsio/ipcc"
	"pveha/pmxcfsio/ipcc/qb"
)

// relayUnit takes the place of clusterUnit in a virtual machine.
const relayUnit = `[Unit]
Description=Cluster file system
Before=watchdog-mux.service
[Service]
ExecStart=` + StandIns + standInRelay + `
ExecStartPost=/bin/sh -c 'until test -e /etc/pve/local; do sleep 1; done'
Nice=-15
`

// runRelay is the end of a [relay] inside the virtual machine. The mount comes last, because the unit waits for it.
func runRelay() int {
	failed := make(chan error)
	for _, open := range []func() (func() error, error){openClock, openWatchdog, openChanges, openIPC, openFUSE} {
		serve, err := open()
		if err != nil {
			return complain("%v", err)
		}
		go func() { failed <- serve() }()
	}
	return complain("%v", <-failed)
}

func dialRelay(c channel) (net.Conn, error) {
	conn, err := net.Dial("tcp", relayAddress)
	if err != nil {
		return nil, err
	}
	_, err = conn.Write([]byte{byte(c)})
	return conn, err
}

func openWatchdog() (serve func() error, err error) {
	listener, err1 := net.Listen("unix", filepath.Join(boardInside, boardSocket))
	board, err2 := dialRelay(channelWatchdog)
	return func() error {
		for {
			device, err := listener.Accept()
			if err != nil {
				return err
			}
			_, err = io.Copy(board, device)
			if err := errors.Join(err, device.Close()); err != nil {
				return err
			}
		}
	}, errors.Join(err1, err2)
}

func openChanges() (serve func() error, err error) {
	database, err1 := os.Create("/var/lib/pve-cluster/config.db-wal")
	changes, err2 := dialRelay(channelChanges)
	return func() error {
		for buffer := make([]byte, 64); ; {
			if _, err := changes.Read(buffer); err != nil {
				return err
			}
			if _, err := database.WriteAt([]byte{0}, 0); err != nil {
				return err
			}
		}
	}, errors.Join(err1, err2)
}

// forwarder answers the requests of the IPC one after the other, as pmxcfs does.
type forwarder struct {
	mu  sync.Mutex
	out *json.Encoder
	in  *json.Decoder
}

func (f *forwarder) ServeRequest(_ context.Context, request qb.Request) (response qb.Response, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.out.Encode(request); err != nil {
		return response, err
	}
	err = f.in.Decode(&response)
	return response, err
}

func openIPC() (serve func() error, err error) {
	conn, err := dialRelay(channelIPC)
	if err != nil {
		return nil, err
	}
	server, err := qb.Listen(qb.ServerConfig{Name: ipcc.DefaultName, Handler: &forwarder{out: json.NewEncoder(conn), in: json.NewDecoder(conn)}})
	return func() error { return server.Run(context.Background()) }, err
}

func openFUSE() (serve func() error, err error) {
	conn, err1 := dialRelay(channelFUSE)
	fd, err2 := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err := errors.Join(err1, err2, os.Remove("/etc/pve"), os.Mkdir("/etc/pve", 0o755)); err != nil {
		return nil, err
	}
	options := fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0,default_permissions,allow_other", fd)
	err = unix.Mount("/dev/fuse", "/etc/pve", "fuse", unix.MS_NOSUID|unix.MS_NODEV, options)
	return func() error {
		kernel := os.NewFile(uintptr(fd), "/dev/fuse")
		failed := make(chan error, 2)
		go func() { failed <- sendFUSE(conn, kernel) }()
		go func() { failed <- receiveFUSE(kernel, conn) }()
		return <-failed
	}, err
}
