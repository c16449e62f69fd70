package hang

import (
	"context"
	"hash/crc32"
	"maps"
	"strconv"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/store"
)

const (
	// checksPerStatusRead makes the time between two polls of the statuses 45 seconds. An LRM writes at least every 22.
	checksPerStatusRead = 3
	// together is by how many seconds the last times of an LRM and of pvestatd can differ if one hang stops both.
	together = 25
	// sentColumn is the column of a node's usage data with the time at which pvestatd sent it.
	sentColumn = 2
)

// silences finds the members that seem to hang, among those whose daemons may be unable to report it. It compares the
// times of a node only with each other, so a wrong clock has no effect.
type silences struct {
	checks   int
	sums     map[string]uint32 // of the status of each online LRM at the last poll
	suspects map[string]bool
}

// update looks at the statuses if that is due. A suspicion lasts until the node writes or leaves.
func (s *silences) update(ctx context.Context, files Files) {
	isDue := s.checks%checksPerStatusRead == 0
	s.checks++
	if !isDue && len(s.suspects) == 0 {
		return
	}
	members, err := files.Members(ctx)
	if err != nil {
		return
	}
	statuses := map[string][]byte{}
	sums := map[string]uint32{}
	for _, node := range onlineNodes(members) {
		if status, err := files.Read(ctx, store.LRMStatusFile(node)); err == nil {
			statuses[node] = status
			sums[node] = crc32.ChecksumIEEE(status)
		}
	}
	earlier := s.sums
	isSilent := func(node string) bool { return sums[node] == earlier[node] }
	maps.DeleteFunc(s.suspects, func(node string, _ bool) bool { return !isSilent(node) })
	if !isDue {
		return
	}
	s.sums = sums
	if isSilent(members.Node) {
		return // no node may be able to write
	}
	for node, status := range statuses {
		if isSilent(node) && seemsToHang(ctx, files, node, status, statuses[members.Node]) {
			lazymap.Set(&s.suspects, node, true)
		}
	}
}

// seemsToHang judges a member whose LRM is silent, by its last status and that of the local LRM.
func seemsToHang(ctx context.Context, files Files, node string, status, localStatus []byte) bool {
	lrm, err := ha.ParseLRMStatus(node, status)
	if err != nil {
		return false
	}
	local, err := ha.ParseLRMStatus("", localStatus)
	if err != nil {
		return false
	}
	wouldReport := lrm.Daemons() == local.Daemons() && lrm.Version == local.Version
	wasStopped := lrm.Mode == ha.ModeRestart || lrm.Mode == ha.ModeShutdown
	if wouldReport || wasStopped {
		return false
	}
	sent := lastUsage(ctx, files, node)
	return sent != 0 && max(sent.Sub(lrm.Timestamp), lrm.Timestamp.Sub(sent)) <= together
}

// lastUsage returns when the pvestatd of a node last sent its data, or 0 if that is not known.
func lastUsage(ctx context.Context, files Files, node string) (last ha.Epoch) {
	rows, _ := files.Usage(ctx) // then there are none
	for key, row := range rows {
		kind, name, _ := strings.Cut(key, "/")
		if name == node && strings.Contains(kind, "-node") && len(row) > sentColumn {
			sent, _ := strconv.ParseInt(row[sentColumn], 10, 64) // then it is 0
			last = max(last, ha.Epoch(sent))
		}
	}
	return last
}
