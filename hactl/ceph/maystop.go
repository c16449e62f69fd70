package ceph

import (
	"cmp"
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
	// Refusals are the reasons against it that are about these daemons, each as a clause.
	Refusals []string `json:"refusals,omitempty"`
	// Checks are the reasons against it in Ceph's general health.
	Checks []Check `json:"checks,omitempty"`
}

// Reasons returns the refusals and the checks as clauses. Without any, the daemons may stop.
func (v Verdict) Reasons() []string {
	reasons := slices.Clone(v.Refusals)
	for _, check := range v.Checks {
		reasons = append(reasons, check.Text)
	}
	return reasons
}

// MayStop asks whether all Ceph daemons of the node may stop now. An error means that a question has had no usable answer;
// the verdict then has what follows from the other answers. A node without daemons may stop, whatever Ceph's health.
//
// The node's managers are no obstacle, because no client needs one to read or write.
func (c Client) MayStop(ctx context.Context, node string) (Verdict, error) {
	var (
		maps    clusterMaps
		mapsErr error
		status  health
		locks   restartLocks
	)
	readMaps := func(ctx context.Context) error {
		mapsErr = askAll(ctx, c.mapQuestions(&maps)...)
		return mapsErr
	}
	err := askAll(ctx, readMaps, c.query(&status, "health", "detail"), c.query(&locks, "config-key", "dump", restartLockPrefix))

	installed := maps.hosts.daemonsOf(node)
	isListed := maps.hosts.complete()
	if installed.Empty() && (isListed || c.runsNoDaemon(ctx, node)) {
		return Verdict{}, nil
	}

	var verdict Verdict
	stopping := installed // without the maps, any of them may be up
	if mapsErr == nil {
		stopping = maps.running(installed)
		verdict.Daemons = stopping
	}
	var osds, monitors, metadataServers []string
	stopErr := askAll(ctx,
		c.osdsMayStop(&osds, &maps, stopping.OSDs),
		c.okToStop(&monitors, "mon", stopping.Monitors),
		c.okToStop(&metadataServers, "mds", stopping.MetadataServers),
	)
	mayHaveOSDs := !isListed || len(installed.OSDs) > 0
	verdict.Refusals = slices.Concat(osds, monitors, metadataServers, locks.refusals(time.Now()))
	verdict.Checks = status.obstacles(mayHaveOSDs)
	return verdict, cmp.Or(err, stopErr)
}

// osdsMayStop returns the question for the OSDs. It first checks that the manager's figures are
// current, so that the verdict that follows rests on those or on newer ones.
func (c Client) osdsMayStop(refusals *[]string, maps *clusterMaps, osds []int) question {
	return func(ctx context.Context) error {
		if len(osds) == 0 {
			return nil
		}
		if maps.managers.complete() && !maps.managers.Available {
			*refusals = []string{"Ceph has no active manager, which it needs to judge whether OSDs may stop"}
			return nil
		}
		var groups placementGroups
		err := askAll(ctx, c.query(&groups, "pg", "dump", "pgs"))
		if err == nil && maps.osds.complete() {
			*refusals = groups.refusals(&maps.osds)
		}
		if len(*refusals) > 0 {
			return nil
		}
		return cmp.Or(err, askAll(ctx, c.okToStop(refusals, "osd", osdIDs(osds))))
	}
}

// okToStop returns the question whether these daemons of one kind may stop together.
func (c Client) okToStop(refusals *[]string, kind string, ids []string) question {
	return func(ctx context.Context) error {
		reply, err := c.askToStop(ctx, kind, ids)
		if err == nil && reply.Status != 0 {
			*refusals = []string{cannotSpare(kind, ids, reply)}
		}
		return err
	}
}

// askToStop calls 'ok-to-stop'. Without an error, the status is 0 for yes, EBUSY for no, or EAGAIN for no verdict yet.
func (c Client) askToStop(ctx context.Context, kind string, ids []string) (Reply, error) {
	if len(ids) == 0 {
		return Reply{}, nil
	}
	args := append([]string{kind, "ok-to-stop"}, ids...)
	reply, err := c.call(ctx, args...)
	isVerdict := slices.Contains([]syscall.Errno{0, syscall.EBUSY, syscall.EAGAIN}, syscall.Errno(reply.Status))
	if err == nil && !isVerdict {
		return Reply{}, failure(args, reply)
	}
	return reply, err
}

func (r Reply) stopReason() string {
	reason := strings.TrimPrefix(r.reason(), "Error EBUSY: ")
	return strings.TrimPrefix(reason, "Error EAGAIN: ")
}

func cannotSpare(kind string, ids []string, reply Reply) string {
	return fmt.Sprintf("Ceph cannot spare %s (%s)", strings.Join(named(kind, ids), ", "), reply.stopReason())
}
