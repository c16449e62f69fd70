package linkwatch

import (
	"context"
	"errors"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"pveha/internal/clock"
	"pveha/internal/ha"
	"pveha/internal/supervise"
)

// subscription keeps a table of the network devices up to date.
type subscription struct {
	netNS  int
	log    func(ha.Entry)
	update func(*linkTable) // is called after each change, and must not keep the table
	failed func()           // is called when changes are no longer received
}

// run watches until the context ends. After an error it tries again. The same error is
// logged once.
//
// After an overrun it begins a new session at once. The kernel drops the newest messages and keeps the older ones
// queued (net/netlink/af_netlink.c), so the old socket would overwrite a new list with outdated states.
func (s subscription) run(ctx context.Context) {
	logged := ""
	for ctx.Err() == nil {
		err := s.session(ctx)
		if ctx.Err() != nil || err == nil {
			return
		}
		if errors.Is(err, unix.ENOBUFS) {
			continue
		}
		s.failed()
		if text := err.Error(); text != logged {
			logged = text
			s.log(ha.Entry{Level: ha.LevelWarning, Text: "network links cannot be watched - " + text})
		}
		_ = clock.System{}.Sleep(ctx, retryPause)
	}
}

// session lists all devices and addresses and follows their changes, until an error. It returns nil if the link
// monitor is switched off.
func (s subscription) session(ctx context.Context) error {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{
		NetNS:  s.netNS,
		Groups: 1<<(unix.RTNLGRP_LINK-1) | 1<<(unix.RTNLGRP_IPV4_IFADDR-1) | 1<<(unix.RTNLGRP_IPV6_IFADDR-1),
	})
	if err != nil {
		return err
	}
	stop := supervise.OnDone(ctx, supervise.Links, func() { _ = conn.Close() }) // ends Receive
	defer func() {
		if stop() {
			_ = conn.Close()
		}
	}()
	table, err := s.list()
	if err != nil {
		return err
	}
	for {
		if !supervise.Step(supervise.Links, func() { s.update(table) }) {
			return nil
		}
		messages, err := conn.Receive()
		if err != nil {
			return err
		}
		for _, m := range messages {
			if err := table.apply(m); err != nil {
				return err
			}
		}
	}
}

// list returns all devices and addresses. It uses a socket of its own, on which no
// changes arrive in between.
func (s subscription) list() (*linkTable, error) {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{NetNS: s.netNS})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(retryPause)); err != nil {
		return nil, err
	}
	table := newLinkTable()
	for _, q := range []struct {
		kind netlink.HeaderType
		size int
	}{{unix.RTM_GETLINK, linkHeader}, {unix.RTM_GETADDR, addrHeader}} {
		messages, err := conn.Execute(netlink.Message{
			Header: netlink.Header{Type: q.kind, Flags: netlink.Request | netlink.Dump},
			Data:   make([]byte, q.size),
		})
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if err := table.apply(m); err != nil {
				return nil, err
			}
		}
	}
	return table, nil
}
