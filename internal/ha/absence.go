package ha

import "slices"

// Absence is what an LRM of release 0.20 has recorded about an offline node. That record may have missed a contact, so
// it is only kept when a status is copied. The fields are sorted by their JSON keys.
type Absence struct {
	Evidence  string   `json:"evidence,omitempty"`
	Expired   bool     `json:"expired,omitempty"`
	Report    int64    `json:"report,omitempty"`
	Witnesses []string `json:"witnesses,omitempty"`
}

func (a Absence) equal(b Absence) bool {
	return a.Evidence == b.Evidence && a.Expired == b.Expired && a.Report == b.Report && slices.Equal(a.Witnesses, b.Witnesses)
}
