package usage

import (
	"errors"
	"fmt"
	"math"
)

// This file ranks alternatives by several criteria with the TOPSIS method:
// the closer an alternative is to the best values of all alternatives, and the
// farther from the worst, the better it is.
//
// Scores decide where guests go, and all nodes of a cluster must calculate the
// same scores, whatever their processor. So every sum is calculated in the
// order of the input, and every product is rounded before it is added. The
// conversions float64(x*y) prevent fused multiply-add, which Go uses on some
// architectures and which rounds once instead of twice.

// topsisCriterion is one measure of an alternative. With a positive weight, more is
// better; with a negative weight, less is better. The absolute value is the
// importance of the criterion relative to the others.
type topsisCriterion struct {
	Name   string // for messages
	Weight float64
}

// topsisCriteria is a set of criteria whose weights have been normalised to a sum of
// one.
type topsisCriteria []criterion

type criterion struct {
	weight   float64
	maximize bool
}

// newTopsisCriteria normalises the weights. It fails if all of them are zero, or if
// one is infinite or not a number.
func newTopsisCriteria(list ...topsisCriterion) (topsisCriteria, error) {
	sum := 0.0
	for _, c := range list {
		sum += math.Abs(c.Weight)
	}
	if sum == 0 {
		return nil, errors.New("no criterion has a non-zero weight")
	}
	criteria := make(topsisCriteria, len(list))
	for i, c := range list {
		weight := math.Abs(c.Weight) / sum
		if math.IsNaN(weight) {
			return nil, fmt.Errorf("criterion '%s' got invalid weight %v", c.Name, weight)
		}
		criteria[i] = criterion{weight: weight, maximize: c.Weight >= 0}
	}
	return criteria, nil
}

// Score returns one score per alternative, between 0 and 1; higher is better.
// values contains the alternatives one after the other, each with one value per
// criterion. It is overwritten. If all alternatives are equal, each scores 0.
//
// It fails if a value is infinite or not a number.
func (c topsisCriteria) Score(values []float64) ([]float64, error) {
	if len(c) == 0 || len(values)%len(c) != 0 {
		return nil, fmt.Errorf("%d values cannot be divided among %d criteria", len(values), len(c))
	}
	if err := c.normalize(values); err != nil {
		return nil, err
	}
	best, worst := c.ideals(values)

	scores := make([]float64, 0, len(values)/len(c))
	for ; len(values) > 0; values = values[len(c):] {
		toBest := c.distance(values, best)
		toWorst := c.distance(values, worst)
		score := 0.0
		if sum := toWorst + toBest; sum != 0 {
			score = toWorst / sum
		}
		scores = append(scores, score)
	}
	return scores, nil
}

// normalize divides the values of each criterion by their Euclidean norm, so
// that criteria with different units can be compared. If all values are zero,
// they stay as they are.
func (c topsisCriteria) normalize(values []float64) error {
	for n := range c {
		squares := 0.0
		for i := n; i < len(values); i += len(c) {
			squares += float64(values[i] * values[i])
		}
		norm := math.Sqrt(squares)
		if norm == 0 {
			continue
		}
		for i := n; i < len(values); i += len(c) {
			values[i] /= norm
			if math.IsNaN(values[i]) || math.IsInf(values[i], 0) {
				return fmt.Errorf("criterion %d got invalid value %v", n, values[i])
			}
		}
	}
	return nil
}

// ideals returns two artificial alternatives, with the best and with the worst
// value of each criterion.
func (c topsisCriteria) ideals(values []float64) (best, worst []float64) {
	best = make([]float64, len(c))
	worst = make([]float64, len(c))
	for n := range c {
		low, high := math.Inf(1), math.Inf(-1)
		for i := n; i < len(values); i += len(c) {
			low = min(low, values[i])
			high = max(high, values[i])
		}
		if c[n].maximize {
			best[n], worst[n] = high, low
		} else {
			best[n], worst[n] = low, high
		}
	}
	return best, worst
}

// distance returns the weighted Euclidean distance between ideal and the first
// alternative in values.
func (c topsisCriteria) distance(values, ideal []float64) float64 {
	squares := 0.0
	for n := range c {
		d := float64((values[n] - ideal[n]) * c[n].weight)
		squares += float64(d * d)
	}
	return math.Sqrt(squares)
}
