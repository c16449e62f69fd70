package scenarios

import (
	"bytes"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/simulator"
	"pveha/testbed/kit/corpus"
)

// run is a recording that was played without any twist.
type run struct {
	log   []byte
	err   error
	edges map[[2]ha.ServiceState]bool // of the lifecycle, from and to
}

// recording is played at most once by the reference and once by the product, however many tests need the result.
type recording struct{ perl, native func() run }

// shelf has the recordings in testdata, and their runs by path. Tests must not change them.
type shelf struct {
	cases []corpus.Case
	runs  map[string]recording
}

var loadRecordings = sync.OnceValues(func() (shelf, error) {
	cases, err := corpus.Walk(testdata)
	p := shelf{cases, map[string]recording{}}
	for _, c := range cases {
		p.runs[c.Path] = recording{playOnce(c, Reference), playOnce(c, nil)}
	}
	return p, err
})

func recordings(t *testing.T) ([]corpus.Case, map[string]recording) {
	t.Helper()
	p, err := loadRecordings()
	require.NoError(t, err)
	return p.cases, p.runs
}

func playOnce(c corpus.Case, perl func() simulator.Daemons) func() run {
	return sync.OnceValue(func() run {
		var log bytes.Buffer
		edges := map[[2]ha.ServiceState]bool{}
		err := Play(c, &log, simulator.Options{Perl: perl, OnChange: func(_ ha.SID, from, to ha.ServiceState) {
			edges[[2]ha.ServiceState{from, to}] = true
		}})
		return run{log.Bytes(), err, edges}
	})
}
