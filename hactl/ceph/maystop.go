package ceph

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Verdict says whether the Ceph daemons of a node may stop together.
type Verdict struct {
	// Daemons are those of the node that are up, and so those to wait for after its boot.
	Daemons Daemons `json:"daemons"`
	// Refusals are the reasons against it, each as a clause. Without any, the daemons may stop.
	Refusals []string `json:"refusals,omitempty"`
}

// MayStop asks whether all Ceph daemons of the node may stop now. An error means that Ceph has
// given no usable answer. A node without daemons may stop, whatever Ceph's health.
//
// The node's managers are no obstacle, because no client needs one to read or write.
func (c Client) MayStop(ctx context.Context, node string) (Verdict, error) {
	var (
		maps   clusterMaps
		status health
		locks  restartLocks
	)
	questions := append(c.mapQuestions(&maps),
		c.query(&status, "health", "detail"),
		c.query(&locks, "config-key", "dump", restartLockPrefix),
	)
	if err := askAll(ctx, questions...); err != nil {
		return Verdict{}, err
	}
	installed := maps.hosts.daemonsOf(node)
	if installed.Empty() {
		return Verdict{}, nil
	}

	running := maps.running(installed)
	var osds, monitors, metadataServers []string
	err := askAll(ctx,
		c.osdsMayStop(&osds, &maps, running.OSDs),
		c.okToStop(&monitors, "mon", running.Monitors),
		c.okToStop(&metadataServers, "mds", running.MetadataServers),
	)
	if err != nil {
		return Verdict{}, err
	}
	refusals := slices.Concat(osds, monitors, metadataServers, status.refusals(), locks.refusals(time.Now()))
	return Verdict{Daemons: running, Refusals: refusals}, nil
}

// osdsMayStop returns the question for the OSDs. It first checks that the manager's figures are
// current, so that the verdict that follows rests on those or on newer ones.
func (c Client) osdsMayStop(refusals *[]string, maps *clusterMaps, osds []int) question {
	return func(ctx context.Context) error {
		if len(osds) == 0 {
			return nil
		}
		if !maps.managers.Available {
			*refusals = []string{"Ceph has no active manager, which it needs to judge whether OSDs may stop"}
			return nil
		}
		var groups placementGroups
		if err := askAll(ctx, c.query(&groups, "pg", "dump", "pgs")); err != nil {
			return err
		}
		*refusals = groups.refusals(&maps.osds)
		if len(*refusals) > 0 {
			return nil
		}
		return askAll(ctx, c.okToStop(refusals, "osd", osdIDs(osds)))
	}
}

// okToStop returns the question whether these daemons of one kind may stop together.
func (c Client) okToStop(refusals *[]string, kind string, ids []string) question {
	return func(ctx context.Context) error {
		if len(ids) == 0 {
			return nil
		}
		args := append([]string{kind, "ok-to-stop"}, ids...)
		reply, err := c.call(ctx, args...)
		if err != nil {
			return err
		}
		switch syscall.Errno(reply.Status) {
		case 0:
			return nil
		case syscall.EBUSY, syscall.EAGAIN: // no, and no verdict yet
			reason := strings.TrimPrefix(reply.reason(), "Error EBUSY: ")
			reason = strings.TrimPrefix(reason, "Error EAGAIN: ")
			*refusals = []string{fmt.Sprintf("Ceph cannot spare %s (%s)", strings.Join(named(kind, ids), ", "), reason)}
			return nil
		}
		return failure(args, reply)
	}
}
