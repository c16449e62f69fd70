package metrics

import "pveha/hactl/internal/metrics/wire"

// The types that this package shares with the encoder.
//
//nolint:revive // package wire documents them
type (
	Format = wire.Format
	Type   = wire.Type
	Family = wire.Family
	Sample = wire.Sample
	Number = wire.Number
)

// The formats, and the types of metrics.
const (
	Both        = wire.Both
	OpenMetrics = wire.OpenMetrics
	Prometheus  = wire.Prometheus

	Gauge     = wire.Gauge
	Counter   = wire.Counter
	Histogram = wire.Histogram
)
