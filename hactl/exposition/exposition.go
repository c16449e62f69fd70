// Package exposition writes metrics as text, with the library of Prometheus. Only pve-ha-exposition links
// it: the library would slow down each start of ha-manager, and with it each start of a guest.
package exposition

import (
	"bytes"
	"fmt"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"pveha/hactl/internal/metrics/wire"
)

var types = map[wire.Type]dto.MetricType{
	wire.Gauge: dto.MetricType_GAUGE, wire.Counter: dto.MetricType_COUNTER, wire.Histogram: dto.MetricType_HISTOGRAM,
}

// Encode returns the text of families.
func Encode(families []wire.Family, format wire.Format) ([]byte, error) {
	if format != wire.Both && format != wire.OpenMetrics && format != wire.Prometheus {
		return nil, fmt.Errorf("unknown format %q", format)
	}
	var out bytes.Buffer
	for _, f := range families {
		family, err := convert(f)
		switch {
		case err != nil:
		case format == wire.Prometheus:
			_, err = expfmt.MetricFamilyToText(&out, family)
		case format == wire.Both && f.Type == wire.Counter:
			err = writeUndeclared(&out, family)
		default:
			_, err = expfmt.MetricFamilyToOpenMetrics(&out, family)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if format == wire.Prometheus {
		return out.Bytes(), nil
	}
	_, err := expfmt.FinalizeOpenMetrics(&out)
	return out.Bytes(), err
}

// writeUndeclared writes a counter without the line of its type. OpenMetrics declares it without "_total",
// the older format with it, and they have different words for "no type". A missing line means that in both.
func writeUndeclared(out *bytes.Buffer, family *dto.MetricFamily) error {
	family.Type = dto.MetricType_UNTYPED.Enum()
	for _, m := range family.GetMetric() {
		m.Untyped, m.Counter = &dto.Untyped{Value: new(m.GetCounter().GetValue())}, nil
	}
	var text bytes.Buffer
	_, err := expfmt.MetricFamilyToOpenMetrics(&text, family)
	for line := range bytes.Lines(text.Bytes()) {
		if !bytes.HasPrefix(line, []byte("# TYPE ")) {
			out.Write(line)
		}
	}
	return err
}

func convert(f wire.Family) (*dto.MetricFamily, error) {
	typ, known := types[f.Type]
	if !known {
		return nil, fmt.Errorf("unknown type %q", f.Type)
	}
	family := &dto.MetricFamily{Name: &f.Name, Help: &f.Help, Type: &typ}
	for _, s := range f.Samples {
		if len(s.Labels) != len(f.Labels) || f.Type == wire.Histogram && len(s.Counts) != len(s.Bounds)+1 {
			return nil, fmt.Errorf("the sample %q does not fit", s.Labels)
		}
		m, value := &dto.Metric{}, new(float64(s.Value))
		for i := range f.Labels {
			m.Label = append(m.Label, &dto.LabelPair{Name: &f.Labels[i], Value: &s.Labels[i]})
		}
		switch f.Type {
		case wire.Gauge:
			m.Gauge = &dto.Gauge{Value: value}
		case wire.Counter:
			m.Counter = &dto.Counter{Value: value}
		case wire.Histogram:
			m.Histogram = histogram(s)
		}
		family.Metric = append(family.Metric, m)
	}
	return family, nil
}

func histogram(s wire.Sample) *dto.Histogram {
	h, total := &dto.Histogram{SampleSum: new(float64(s.Value))}, uint64(0)
	for i, count := range s.Counts {
		total += count
		if i < len(s.Bounds) {
			h.Bucket = append(h.Bucket, &dto.Bucket{UpperBound: &s.Bounds[i], CumulativeCount: new(total)})
		}
	}
	h.SampleCount = &total
	return h
}

// The arguments of [Encode], for callers outside of hactl.
type (
	// Family is a metric with its samples.
	Family = wire.Family
	// Format is a text format.
	Format = wire.Format
)
