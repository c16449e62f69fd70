package ha

// Contact is an entry of a node's record of contacts. It states that another node has started no guest in a quorum
// with this one, unless its LRM was already running when it issued the guest report with the version Report.
type Contact struct {
	// Down means that the other node ran no guest under its watchdog, and has not been seen since.
	Down bool `json:"down,omitempty"`
	// Quorate means that this node has had quorum ever since the entry was made, so no other quorum has existed.
	Quorate bool  `json:"quorate,omitempty"`
	Report  int64 `json:"report,omitempty"`
}
