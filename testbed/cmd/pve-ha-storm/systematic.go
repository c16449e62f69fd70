package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"pveha/testbed/storm"
)

// playTrials plays the systematic storm, and keeps the first history that breaks each invariant.
func (o *options) playTrials(stdout, stderr io.Writer) int {
	trials, err := storm.Systematic()
	if err != nil {
		fmt.Fprintln(stderr, "pve-ha-storm:", err)
		return exitBroken
	}
	var (
		mu     sync.Mutex // guards the output and the following variables
		broken int
		kept   = map[string]bool{}
		jobs   sync.WaitGroup
	)
	count := max(o.jobs, 1)
	for job := range count {
		jobs.Go(func() {
			for i := job; i < len(trials); i += count {
				r, err := storm.Run(trials[i].History)
				if err == nil && r.Violation == nil {
					continue
				}
				mu.Lock()
				broken++
				if err == nil {
					fmt.Fprintf(stdout, "%s: %v\n", trials[i].Name, r.Violation)
					err = o.keepFirst(trials[i], r.Violation.Number(), kept)
				}
				if err != nil {
					fmt.Fprintln(stderr, "pve-ha-storm:", err)
				}
				mu.Unlock()
			}
		})
	}
	jobs.Wait()
	fmt.Fprintf(stdout, "systematic: %d histories, %d broken; %.0f s of processor time\n", len(trials), broken, processorTime().Seconds())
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
