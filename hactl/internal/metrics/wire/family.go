// Package wire has the metrics as ha-manager passes them to their encoder, which therefore does not link the checks.
package wire

import "strconv"

// Format is a text format for metrics. The formats declare counters differently, and the parser of each
// rejects the declaration of the other.
type Format string

// The formats.
const (
	// Both is OpenMetrics that readers of the older format accept too. Its counters have no declared type.
	Both        Format = "both"
	OpenMetrics Format = "openmetrics"
	Prometheus  Format = "prometheus" // the older one, version 0.0.4
)

// Type is the type of a metric.
type Type string

// The types.
const (
	Gauge     Type = "gauge"
	Counter   Type = "counter"
	Histogram Type = "histogram"
)

// Family is a metric with its samples. Its JSON form goes to the program that encodes it.
type Family struct {
	Name    string   `json:"name"`
	Type    Type     `json:"type"`
	Help    string   `json:"help"`
	Labels  []string `json:"labels"`
	Samples []Sample `json:"samples"`
}

// Sample is one series of a family.
type Sample struct {
	Labels []string `json:"labels"` // the values
	Value  Number   `json:"value"`  // of a histogram: the sum
	// Bounds and Counts are as in a counters.Histogram.
	Bounds []float64 `json:"bounds,omitempty"`
	Counts []uint64  `json:"counts,omitempty"`
}

// Number is a value that may be infinite, which a number of JSON may not.
type Number float64

// MarshalText implements encoding.TextMarshaler.
func (n Number) MarshalText() ([]byte, error) {
	return strconv.AppendFloat(nil, float64(n), 'g', -1, 64), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (n *Number) UnmarshalText(text []byte) error {
	value, err := strconv.ParseFloat(string(text), 64)
	*n = Number(value)
	return err
}
