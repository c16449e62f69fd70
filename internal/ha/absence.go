package ha

import "slices"

// Evidence is what a node has established about an offline one, which it has not met since.
type Evidence string

// The kinds of evidence.
const (
	EvidenceWatched Evidence = "watched" // this node has received every guest report until the other one left
	EvidenceDown    Evidence = "down"    // the other node ran no guest under its watchdog
)

// Absence is what a node can show about its last contact with an offline node. Unlike [Answer.Down], it is no
// conclusion about that node, which may have had quorum with others. The fields are sorted by their JSON keys.
type Absence struct {
	Evidence Evidence `json:"evidence,omitempty"`
	// Expired means that the last contact is older than the self-fencing timeout.
	Expired bool `json:"expired,omitempty"`
	// Report is the version of the offline node's latest guest report that this node has. Evidence refers to it.
	Report int64 `json:"report,omitempty"`
	// Witnesses is set if the last contact was in the previous boot. It has the nodes that were members from then
	// until the end of that boot.
	Witnesses []string `json:"witnesses,omitempty"`
}

func (a Absence) equal(b Absence) bool {
	return a.Evidence == b.Evidence && a.Expired == b.Expired && a.Report == b.Report && slices.Equal(a.Witnesses, b.Witnesses)
}

// AbsenceOf returns what an answer says about an offline node, also if it is from release 0.19.
func (a Answer) AbsenceOf(node string) Absence {
	if version, watched := a.Watched[node]; watched && a.Absent == nil {
		return Absence{Evidence: EvidenceWatched, Report: version}
	}
	return a.Absent[node]
}
