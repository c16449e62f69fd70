// Package sample selects and generates test cases. With -short, as in `make
// test`, a test plays a fixed tenth of its cases; without it, all of them.
package sample

import (
	"hash/crc32"
	"slices"
	"testing"

	"pveha/testbed/kit/corpus"
)

// share is the number of cases for each one in the sample.
const share = 10

// Size returns how many of n cases to play: at least one, unless n is zero.
func Size[N int | uint64](n N) N {
	if testing.Short() {
		return (n + share - 1) / share
	}
	return n
}

// Of returns the recordings to play, and among them those that are named. The choice
// depends on the name alone, so a new recording does not push another one out.
func Of(cases []corpus.Case, named ...string) []corpus.Case {
	if !testing.Short() {
		return cases
	}
	return pick(cases, named)
}

func pick(cases []corpus.Case, named []string) []corpus.Case {
	return slices.DeleteFunc(slices.Clone(cases), func(c corpus.Case) bool {
		return crc32.ChecksumIEEE([]byte(c.Name))%share != 0 && !slices.Contains(named, c.Name)
	})
}
