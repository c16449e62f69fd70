package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"pveha/testbed/storm"
)

// shard is one of several equal parts of the trials or the combinations.
type shard struct {
	number int // from 1
	count  int
}

func (s *shard) set(text string) error {
	number, count, _ := strings.Cut(text, "/")
	s.number, _ = strconv.Atoi(number) // an error leaves 0, which is refused
	s.count, _ = strconv.Atoi(count)
	if s.number < 1 || s.number > s.count {
		return errors.New("expected I/N, with I from 1 to N")
	}
	return nil
}

// partOf returns the elements of a shard. They are dealt out in a fixed random order, because the list repeats
// the same sequence of faults, and every n-th element could have the same one.
func partOf[T any](all []T, s shard) (part []T) {
	order := rand.New(rand.NewPCG(0, 0)).Perm(len(all))
	for i := s.number - 1; i < len(order); i += s.count {
		part = append(part, all[order[i]])
	}
	return part
}

// progressLines is how often the progress is printed.
const progressLines = 10

// playTrials plays the systematic storm, and keeps the first scenario that breaks each invariant.
func (o *options) playTrials(stdout, stderr io.Writer) int {
	all, err := storm.Systematic(o.seed)
	if err != nil {
		fmt.Fprintln(stderr, "pve-ha-storm:", err)
		return exitBroken
	}
	trials := partOf(all, o.shard)
	fmt.Fprintf(stdout, "systematic: seed %d, shard %d/%d, %d of %d trials\n", o.seed, o.shard.number, o.shard.count, len(trials), len(all))
	var (
		mu     sync.Mutex // guards the output and the following variables
		played int
		broken int
		kept   = map[string]bool{}
		jobs   sync.WaitGroup
	)
	count := max(o.jobs, 1)
	for job := range count {
		jobs.Go(func() {
			for i := job; i < len(trials); i += count {
				r, err := storm.Run(trials[i].Scenario)
				mu.Lock()
				played++
				if err != nil || r.Violation != nil {
					broken++
				}
				if err == nil && r.Violation != nil {
					fmt.Fprintf(stdout, "%s: %v\n", trials[i].Name, r.Violation)
					err = o.keepFirst(trials[i], r.Violation.Number(), kept)
				}
				if err != nil {
					fmt.Fprintln(stderr, "pve-ha-storm:", err)
				}
				if played%(len(trials)/progressLines+1) == 0 {
					fmt.Fprintf(stdout, "systematic: %d of %d played, %d broken\n", played, len(trials), broken)
				}
				mu.Unlock()
			}
		})
	}
	jobs.Wait()
	fmt.Fprintf(stdout, "systematic: %d scenarios, %d broken; %.0f s of processor time\n", len(trials), broken, processorTime().Seconds())
	if broken > 0 {
		return exitBroken
	}
	return exitOK
}

// keepFirst saves a trial unless one is kept for this invariant.
func (o *options) keepFirst(t storm.Trial, invariant string, kept map[string]bool) error {
	if kept[invariant] {
		return nil
	}
	kept[invariant] = true
	text := bytes.NewBufferString("# " + t.Name + "\n")
	if err := t.Encode(text); err != nil {
		return err
	}
	if err := os.MkdirAll(o.keep, 0o750); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(o.keep, invariant+"-systematic.storm"), text.Bytes(), 0o600)
}
