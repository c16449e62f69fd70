package ha

// NodeReport has what the checks of "ha-manager doctor" have found on one machine. Its LRM publishes it, so that all nodes
// can give the same answer. No decision of a daemon depends on it. A published report is never modified.
type NodeReport struct {
	Findings []NodeFinding `json:"findings,omitempty"`
}

// NodeFinding is one finding of a [NodeReport]. Its texts call the machine "this node". The fields are sorted by their JSON keys.
type NodeFinding struct {
	Advice   string `json:"advice,omitempty"`
	Check    string `json:"check"`
	File     string `json:"file,omitempty"`
	Line     int    `json:"line,omitempty"`
	Severity string `json:"severity"`
	Text     string `json:"text"`
}

// Outline returns the report with only the names of its checks. The texts contain ages and sizes, which change although
// nothing has happened. The outline of nil is nil.
func (r *NodeReport) Outline() *NodeReport {
	if r == nil {
		return nil
	}
	outline := &NodeReport{}
	for _, found := range r.Findings {
		outline.Findings = append(outline.Findings, NodeFinding{Check: found.Check})
	}
	return outline
}
