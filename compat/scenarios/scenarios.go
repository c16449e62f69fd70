// Package scenarios runs recorded scenarios on the simulated cluster and compares the
// logs with those of the Perl stack.
package scenarios

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"pveha/simulator"
	"pveha/testbed/kit/corpus"
)

// Expectation is the file of a scenario with the recorded log.
const Expectation = "log.expect"

// Play runs one scenario and writes its log to out. An error in the scenario itself is
// an [InputError]; any other error is one of the simulation, and is also in the log.
func Play(c corpus.Case, out io.Writer, opts simulator.Options) error {
	s, err := simulator.Parse(c.Name, c.Files)
	if err != nil {
		return &InputError{Path: c.Path, Err: err}
	}
	opts.Log = out
	cluster, err := simulator.New(s, opts)
	if err != nil {
		return &InputError{Path: c.Path, Err: err}
	}
	return cluster.Run()
}

// InputError is returned for a scenario that cannot be run.
type InputError struct {
	Path string
	Err  error
}

func (e *InputError) Error() string { return e.Path + ": " + e.Err.Error() }

// Unwrap returns the error in the scenario.
func (e *InputError) Unwrap() error { return e.Err }

// Check runs every scenario found in paths with the [Reference], and writes a unified diff of
// each log that differs from the recorded one to out. Logs must be equal byte for byte,
// except for lines whose order is an accident of the recording, and for what later
// releases have changed (changes.go). It returns an error if a path is wrong or there are no
// scenarios.
func Check(paths []string, out io.Writer, opts simulator.Options) (passed, failed int, err error) {
	cases, err := corpus.Walk(paths...)
	if err != nil {
		return 0, 0, err
	}
	for _, report := range CheckAll(cases, opts) {
		if report == "" {
			passed++
			continue
		}
		failed++
		if _, err := io.WriteString(out, report); err != nil {
			return passed, failed, err
		}
	}
	return passed, failed, nil
}

// CheckAll runs the cases in parallel with the [Reference]. For each case it returns a unified
// diff between its log and the recorded one, or the error why it cannot be run; "" if
// there is no difference.
func CheckAll(cases []corpus.Case, opts simulator.Options) []string {
	reports := make([]string, len(cases))
	parallel(len(cases), func(i int) { reports[i] = check(cases[i], opts) })
	return reports
}

// Alike runs every scenario found in paths with the daemons of the product. It returns how many of them give
// the recorded log by the measure of [Check], and how many there are.
func Alike(paths []string) (alike, all int, err error) {
	cases, err := corpus.Walk(paths...)
	if err != nil {
		return 0, 0, err
	}
	var same atomic.Int64
	parallel(len(cases), func(i int) {
		var log bytes.Buffer
		if err := Play(cases[i], &log, simulator.Options{}); compare(cases[i], log.Bytes(), err) == "" {
			same.Add(1)
		}
	})
	return int(same.Load()), len(cases), nil
}

// parallel calls work for every number below n, on all processors.
func parallel(n int, work func(i int)) {
	next := make(chan int)
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := range next {
				work(i)
			}
		})
	}
	for i := range n {
		next <- i
	}
	close(next)
	workers.Wait()
}

// check returns the difference of the log of a case, or "".
func check(c corpus.Case, opts simulator.Options) string {
	var got bytes.Buffer
	opts.Perl = Reference
	err := Play(c, &got, opts)
	return compare(c, got.Bytes(), err)
}

// compare is check for a case that was played, with the log and the error of [Play].
func compare(c corpus.Case, got []byte, err error) string {
	want, ok := c.Files[Expectation]
	if !ok {
		return fmt.Sprintf("%s: no %s to compare with\n", c.Path, Expectation)
	}
	var input *InputError
	if errors.As(err, &input) {
		return err.Error() + "\n"
	}
	want, got = validPart(c.Name, Reworded(want), got)
	if bytes.Equal(sortUnorderedLines(want), sortUnorderedLines(got)) {
		return ""
	}
	return corpus.Diff(c.Path+"/"+Expectation, c.Path+"/log", want, got)
}
