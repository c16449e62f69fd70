package barrier

import "pveha/internal/ha"

// generation says which rules the LRM of a node follows. Each value promises what the lower ones do.
type generation int

const (
	// unreadable stands for a status that is damaged. The node may be of any generation.
	unreadable generation = iota
	// perlLike is the Perl stack, a release before 0.18, or a node without a status. It ignores the barrier.
	perlLike
	// answering is 0.18 or 0.19. Its answers, guest lists and claims count. No wait is skipped on its word, and it may
	// itself skip waits that a perlLike node does not know.
	answering
	// reporting is 0.20. It issues a guest report before it takes on a guest, and starts no guest in its first
	// SelfFenceTimeout seconds with quorum unless it is the survivor.
	reporting
	// contesting is 0.21 or later. It keeps its watchdog open while its record is contested.
	contesting
)

// generationOf is the only place that infers a node's release from its status.
func generationOf(status *ha.LRMStatus) generation {
	switch {
	case !status.ListsGuests():
		return perlLike
	case status.Answer.Protocol >= ha.AnswerProtocol:
		return contesting
	case status.Version != "":
		return reporting
	}
	return answering
}

func (f files) generation(node string) generation {
	if f.damaged[node] {
		return unreadable
	}
	return generationOf(f.statuses[node])
}

// trustedReport returns the version of the guest report in a status if a wait may be skipped on it, and otherwise 0.
func trustedReport(status *ha.LRMStatus) int64 {
	if generationOf(status) < reporting {
		return 0
	}
	return status.Answer.Report
}

// isAsRecentAs reports whether a status is known to list every guest that its node had with a version of its report.
func isAsRecentAs(status *ha.LRMStatus, version int64) bool {
	return trustedReport(status) >= max(version, 1)
}
