package ceph

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"
)

// lossPatience limits all questions of [Client.Losses] together. Monitoring systems usually wait ten seconds for a check.
const lossPatience = 6 * time.Second

// Storage is the part of Ceph in which a storage keeps its data.
type Storage struct {
	Pools []string // of an RBD storage
	// IsCephFS is true for a file system. Without a name in FileSystem, it may be any of them.
	IsCephFS   bool
	FileSystem string
}

// Impact is what the loss of nodes would do to a storage. The zero value means that the storage would keep working.
type Impact struct {
	// Failure is a clause that says why the storage would block, and Advice a sentence on what prevents that.
	Failure, Advice string
	// Doubt is a clause that says why the impact is not known.
	Doubt string
}

// worst returns the first failure, or else the first doubt.
func worst(impacts ...Impact) Impact {
	if i := slices.IndexFunc(impacts, func(impact Impact) bool { return impact.Failure != "" }); i >= 0 {
		return impacts[i]
	}
	return cmp.Or(impacts...)
}

// Losses returns, for each set of nodes, the impact of its loss on each of the storages. Unlike [Client.MayStop], it
// ignores Ceph's general health, and the pools that these storages do not use.
//
// It reads the maps once, and asks 'ok-to-stop' only about what they leave open. A healthy cluster of any size therefore
// takes four calls, and one more with CephFS.
func (c Client) Losses(ctx context.Context, storages map[string]Storage, losses [][]string) []map[string]Impact {
	ctx, cancel := context.WithTimeout(ctx, lossPatience)
	defer cancel()

	s := &survey{Client: c}
	err := s.read(ctx, storages)
	impacts := make([]map[string]Impact, len(losses))
	var pending sync.WaitGroup
	for i, nodes := range losses {
		impacts[i] = map[string]Impact{}
		if err == nil {
			pending.Go(func() { impacts[i] = s.impacts(ctx, storages, nodes) })
			continue
		}
		for id := range storages {
			impacts[i][id] = unanswered(err)
		}
	}
	pending.Wait()
	return impacts
}

func unanswered(err error) Impact {
	if errors.Is(err, context.DeadlineExceeded) {
		return Impact{Doubt: fmt.Sprintf("Ceph has not answered within %.0f s", lossPatience.Seconds())}
	}
	return Impact{Doubt: "Ceph gives no usable answer: " + err.Error()}
}

// survey has the answers that are the same for all losses.
type survey struct {
	Client
	clusterMaps
	groups placementGroups
}

func (s *survey) read(ctx context.Context, storages map[string]Storage) error {
	questions := []question{
		s.query(&s.hosts, "node", "ls"),
		s.query(&s.osds, "osd", "dump"),
		s.query(&s.monitors, "quorum_status"),
		s.query(&s.groups, "pg", "dump", "pgs_brief"),
	}
	for _, storage := range storages {
		if storage.IsCephFS {
			questions = append(questions, s.query(&s.fileSystems, "fs", "dump"))
			break
		}
	}
	return askAll(ctx, questions...)
}

// impacts judges one loss.
func (s *survey) impacts(ctx context.Context, storages map[string]Storage, nodes []string) map[string]Impact {
	lost := s.running(s.hosts.daemonsOf(nodes...))
	var onMonitors Impact
	if !s.monitors.survives(lost.Monitors) {
		advice := "Start the monitors that are down, or add monitors so that three nodes have one; see 'ceph health detail'"
		onMonitors, _ = s.askAbout(ctx, "mon", lost.Monitors, advice)
	}
	askAboutOSDs := sync.OnceValues(func() (Impact, string) { return s.askAbout(ctx, "osd", osdIDs(lost.OSDs), restoreCopies) })

	impacts := map[string]Impact{}
	for id, storage := range storages {
		var onMetadata Impact
		if storage.IsCephFS && !s.fileSystems.survives(storage.FileSystem, lost.MetadataServers) {
			onMetadata, _ = s.askAbout(ctx, "mds", lost.MetadataServers, "Add a standby metadata server on another node")
		}
		impacts[id] = worst(onMonitors, s.onPools(s.poolsOf(storage), lost.OSDs, askAboutOSDs), onMetadata)
	}
	return impacts
}

// askAbout asks whether daemons of one kind may stop together. It also returns the output of a refusal.
func (s *survey) askAbout(ctx context.Context, kind string, ids []string, advice string) (impact Impact, output string) {
	reply, err := s.askToStop(ctx, kind, ids)
	switch {
	case err != nil:
		return unanswered(err), ""
	case reply.Status == 0:
		return Impact{}, ""
	case syscall.Errno(reply.Status) == syscall.EAGAIN:
		return Impact{Doubt: "Ceph has no verdict yet: " + reply.stopReason()}, ""
	}
	return Impact{Failure: cannotSpare(kind, ids, reply), Advice: advice}, reply.Stdout
}
