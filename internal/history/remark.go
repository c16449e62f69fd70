package history

import "pveha/internal/ha"

// Subject is the part of the stack that a [Remark] is from.
type Subject string

// The subjects.
const (
	SubjectPlacement Subject = "placement"
	SubjectOrder     Subject = "order"
	SubjectHealth    Subject = "health"
	SubjectNearMiss  Subject = "near-miss"
	SubjectRetry     Subject = "retry"
	SubjectCluster   Subject = "cluster" // its shutdown and start
	SubjectStore     Subject = "pmxcfs"
	SubjectIsolation Subject = "isolation"
	SubjectDrain     Subject = "drain"  // also a reboot of the cluster
	SubjectDaemon    Subject = "daemon" // its crashes, and the failures of its parts
)

// Remark is something that a daemon did or left undone for the sake of a guest, and why.
type Remark struct {
	Subject Subject `json:"subject"`
	Policy  string  `json:"policy,omitempty"` // the ID of the policy that asked for it
	Text    string  `json:"text"`             // a whole sentence without its full stop, which names the service
}

// Remark records a remark about a service; "" for one about the cluster.
func (s Sink) Remark(sid ha.SID, r Remark) { s.Record(Event{Kind: KindRemark, SID: sid, Remark: &r}) }
