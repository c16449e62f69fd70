package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/crm/replay"
	"pveha/internal/history"
	"pveha/node/recorder"
)

// harmless are the losses that take nothing from a round.
var harmless = []history.LossKind{history.LossExpired, history.LossEnded, history.LossPaused}

// runReplay plays the rounds of an exported history through the core.
func runReplay(args []string, stdout, stderr io.Writer) int {
	if len(args) != 1 || strings.HasPrefix(args[0], "-") {
		return misuse(stderr, "replay wants one file from 'ha-manager history --export'")
	}
	events, err := readExport(args[0])
	if err != nil {
		complain(stderr, err)
		return exitUsage
	}
	say := func(at history.Time, by history.Source, format string, args ...any) {
		quoted := strconv.QuoteToGraphic(fmt.Sprintf("%s %s: %s", at.Time().Format(time.DateTime), by.Node(), fmt.Sprintf(format, args...)))
		fmt.Fprintln(stdout, quoted[1:len(quoted)-1]) // the file may hold any text
	}
	for i := range events {
		if e := &events[i]; e.Loss != nil && !slices.Contains(harmless, e.Loss.Kind) {
			say(e.Time, e.By, "events are missing (%s) %s", e.Loss.Kind, e.Loss.Detail)
		}
	}
	var played, skipped, decisions, different int
	for _, round := range replay.Play(events) {
		if round.Skipped != nil {
			skipped++
			say(round.Time, round.By, "a round is not played: %v", round.Skipped)
			continue
		}
		played, decisions, different = played+1, decisions+round.Decisions, different+len(round.Differences)
		for _, d := range round.Differences {
			say(round.Time, round.By, "%s differs, from: %s", d.Subject, d.Before)
			say(round.Time, round.By, "  recorded: %s", d.Recorded)
			say(round.Time, round.By, "  replayed: %s", d.Replayed)
		}
	}
	if played == 0 {
		complain(stderr, fmt.Errorf("%s has no round that can be played: only a pve-ha-go master records them, when it decides something", args[0]))
		return exitUsage
	}
	fmt.Fprintf(stdout, "rounds played: %d, not played: %d; decisions: %d, different: %d\n", played, skipped, decisions, different)
	if different > 0 {
		return exitFailed
	}
	return exitOK
}

func readExport(name string) ([]history.Event, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	events, err := recorder.Decode(f, recorder.Filter{})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return events, nil
}
