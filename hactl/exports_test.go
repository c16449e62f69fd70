package hactl

import (
	"cmp"
	"context"
	"encoding/json"

	"pveha/hactl/internal/metrics"
	"pveha/internal/history"
	"pveha/node/counters"
)

// Exports is the exporter of a [Memory], and the answers of its snapshot.
type Exports struct {
	Name                            string
	Daemons                         map[history.Program]*counters.Counts
	Fatal                           string // the node whose loss is not survived
	CountsErr, EncodeErr, LossesErr error
}

func (e Exports) ClusterName(context.Context) string { return cmp.Or(e.Name, "lab") }

func (e Exports) Counts(daemon history.Program) (*counters.Counts, error) {
	return e.Daemons[daemon], e.CountsErr
}

// Encode returns what the encoder would get.
func (Exports) Encode(_ context.Context, families []metrics.Family, _ metrics.Format) ([]byte, error) {
	return json.Marshal(families)
}
