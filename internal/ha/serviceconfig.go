package ha

// ServiceConfig is what the daemons need to know about one configured service: its
// section in resources.cfg with defaults filled in, and the node of its guest.
//
// Recorded rounds store it as JSON, so the keys must not change. A new field must not be
// omitempty: a replay gives a missing key the default of its option.
type ServiceConfig struct {
	Node          string       `json:"node"`                     // where the guest's configuration is
	State         RequestState `json:"state"`                    // RequestEnabled already replaced
	Group         string       `json:"group,omitempty"`          // HA group, "" for none; of clusters not yet migrated to rules
	Failback      bool         `json:"failback,omitempty"`       // go back to a preferred node when it returns
	AutoRebalance bool         `json:"auto_rebalance,omitempty"` // automatic balancing may move it
	MaxRestart    int          `json:"max_restart"`              // tries to start again on a node after a failed start
	MaxRelocate   int          `json:"max_relocate"`             // tries on other nodes after that
}

// DefaultMaxRestart and DefaultMaxRelocate stand for an absent value in
// resources.cfg.
const (
	DefaultMaxRestart  = 1
	DefaultMaxRelocate = 1
)
