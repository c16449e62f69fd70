package ha

// Contact is an entry of a node's record of contacts. It states that another node has started no guest in a quorum
// with this one, unless its LRM was already running when it issued the guest report with the version Report.
type Contact struct {
	// Down means that the other node ran no guest under its watchdog, and has not been seen since.
	Down bool `json:"down,omitempty"`
	// Quorate means that the other node has got no guest in a quorum without this one either. This node has had quorum
	// ever since the entry was made, or has lost it so briefly that any other quorum was still waiting for it.
	Quorate bool  `json:"quorate,omitempty"`
	Report  int64 `json:"report,omitempty"`
}
