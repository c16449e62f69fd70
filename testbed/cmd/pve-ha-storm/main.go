// Command pve-ha-storm runs random scenarios of faults on simulated clusters that run
// the daemons of real nodes, and checks whether an invariant breaks.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"pveha/internal/version"
	"pveha/testbed/storm"
	"pveha/testbed/storm/faults"
)

const usage = `usage: pve-ha-storm [OPTION...]      play random scenarios
       pve-ha-storm --systematic [--shard I/N] [--seed N] [--jobs N]
                                     play each operation with a fault at each call
       pve-ha-storm replay [--keep-going] [--seed N] FILE...
                                     play saved scenarios, and print their logs
       pve-ha-storm survey [--seeds N] FILE...
                                     count how many of N seeds (20) reach their cases
       pve-ha-storm combinations [--update] [--golden FILE] [SELECTION...]
                                     compare two ordinary events in a row with the
                                     accepted results, or accept the new ones
       pve-ha-storm compare [EVENT...]
                                     compare ordinary events with the Perl stack
       pve-ha-storm compare --combinations [SELECTION...]
                                     report the same for two such events in a row
       pve-ha-storm compare-random [--scenarios N] [--seed N] [--qdevice]
                    [--stack native|perl] [--keep DIR] [--verbose]
                                     compare N random scenarios (200) with it
       pve-ha-storm --version

Options:
  --hours N     how long all clusters live together (100)
  --seed N      the first seed (1)
  --mode MODE   native, mixed or masters (all, with equal shares of the hours)
  --benign      nothing that may cost a node
  --severe      everything (both, with equal shares of the hours)
  --qdevice     only clusters of two nodes with a QDevice
  --policies    add random policies, sick guests and shutdowns of the cluster
  --isolation   set 'on-isolation: stop', and add storage that hangs
  --partial     add nodes that lose a link or storage, and the policy that moves their guests
  --obstacles   add unfit nodes, failed storages, local disks, loose rules and wrong predictions
  --reboots     add 'cluster reboot', 'node drain' and guests outside HA
  --patch-day   the same with only the faults of a bad update, so that many runs end
  --miswired    two nodes with swapped BMCs, in place of the ordinary faults
  --lifecycle   add cold starts, blackouts, rollbacks, full disks, and added and deleted nodes
  --jobs N      scenarios that are played at once (1)
  --ignore I2,I3  invariants to look past
  --keep-going  continue after a violation, and report each violated invariant
  --shard I/N   play only the I-th of N equal parts of the systematic trials
  --keep DIR    directory for the shortest scenario of each broken invariant (.)
  --shrink N    hours that the search for each such scenario may play (20)

A SELECTION is --match REGEXP, --shard I/N, --sample N, --seed N (which chooses only the
sample), --jobs N, --keep DIR or --verbose.

Modes: native is pve-ha-go on all nodes. In mixed some nodes have the Perl stack. In
masters all CRMs are the Perl stack's and most LRMs are native.

A fault of a Perl daemon is counted. It fails the run only if replays show it
clearly more often beside our daemons than in an all-Perl cluster.

Exit status: 0 our daemons broke nothing; 1 they did, even if that is a known
issue, or a scenario has missed its case, or an ordinary event is worse than
with the Perl stack, or a combination worse than its accepted result; 2 wrong usage.
`

// Exit statuses.
const (
	exitOK     = 0
	exitBroken = 1
	exitUsage  = 2
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// options are the command line options.
type options struct {
	hours, shrink  float64
	seed           uint64
	mode           string
	benign, severe bool
	systematic     bool
	policies       bool
	isolation      bool
	partial        bool
	obstacles      bool
	reboots        bool
	patchDay       bool
	miswired       bool
	lifecycle      bool
	qdevice        bool
	jobs           int
	keep           string
	ignore         string
	keepGoing      bool
	shard          shard
}

func run(args []string, stdout, stderr io.Writer) int {
	if version.Answer("pve-ha-storm", args, stdout) {
		return exitOK
	}
	if len(args) > 1 && args[0] == "replay" {
		return replay(args[1:], stdout, stderr)
	}
	debug.SetGCPercent(1000) // clusters are small, and many run one after the other
	if len(args) > 1 && args[0] == "survey" {
		return survey(args[1:], stdout, stderr)
	}
	if len(args) > 0 && args[0] == "combinations" {
		return checkCombinations(args[1:], stdout, stderr)
	}
	if len(args) > 1 && args[0] == "compare" && args[1] == "--combinations" {
		return compareCombinations(args[2:], stdout, stderr)
	}
	if len(args) > 0 && args[0] == "compare" {
		return compareEvents(args[1:], stdout, stderr)
	}
	if len(args) > 0 && args[0] == "compare-random" {
		return compareRandom(args[1:], stdout, stderr)
	}
	o := options{shard: shard{1, 1}}
	flags := flag.NewFlagSet("pve-ha-storm", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Float64Var(&o.hours, "hours", 100, "")
	flags.Uint64Var(&o.seed, "seed", 1, "")
	flags.StringVar(&o.mode, "mode", "", "")
	flags.BoolVar(&o.benign, "benign", false, "")
	flags.BoolVar(&o.severe, "severe", false, "")
	flags.BoolVar(&o.systematic, "systematic", false, "")
	flags.BoolVar(&o.policies, "policies", false, "")
	flags.BoolVar(&o.partial, "partial", false, "")
	flags.BoolVar(&o.obstacles, "obstacles", false, "")
	flags.BoolVar(&o.patchDay, "patch-day", false, "")
	flags.BoolVar(&o.miswired, "miswired", false, "")
	flags.BoolVar(&o.reboots, "reboots", false, "")
	flags.BoolVar(&o.lifecycle, "lifecycle", false, "")
	flags.BoolVar(&o.isolation, "isolation", false, "")
	flags.BoolVar(&o.qdevice, "qdevice", false, "")
	flags.IntVar(&o.jobs, "jobs", 1, "")
	flags.StringVar(&o.keep, "keep", ".", "")
	flags.Float64Var(&o.shrink, "shrink", 20, "")
	flags.StringVar(&o.ignore, "ignore", "", "")
	flags.BoolVar(&o.keepGoing, "keep-going", false, "")
	flags.Func("shard", "", o.shard.set)
	switch err := flags.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(stdout, usage)
		return exitOK
	case err != nil:
		return misuse(stderr, "%v", err)
	case flags.NArg() > 0:
		return misuse(stderr, "unexpected argument %q", flags.Arg(0))
	case o.mode != "" && !slices.Contains(faults.Modes, faults.Mode(o.mode)):
		return misuse(stderr, "unknown mode %q", o.mode)
	case o.shard.count > 1 && !o.systematic:
		return misuse(stderr, "--shard needs --systematic")
	}
	if o.systematic {
		return o.playTrials(stdout, stderr)
	}
	return o.sweep(stdout, stderr)
}

func misuse(stderr io.Writer, format string, args ...any) int {
	fmt.Fprintf(stderr, "pve-ha-storm: %s (see pve-ha-storm --help)\n", fmt.Sprintf(format, args...))
	return exitUsage
}

// profiles returns the profiles selected by the options.
func (o *options) profiles() []faults.Profile {
	ignored := strings.FieldsFunc(o.ignore, func(r rune) bool { return r == ',' })
	var all []faults.Profile
	for _, mode := range faults.Modes {
		for _, benign := range []bool{true, false} {
			wanted := o.benign == o.severe || o.benign == benign
			if wanted && (o.mode == "" || o.mode == string(mode)) {
				all = append(all, faults.Profile{
					Mode: mode, Benign: benign, QDevice: o.qdevice, Policies: o.policies,
					Isolation: o.isolation, Partial: o.partial, Reboots: o.reboots, PatchDay: o.patchDay,
					Miswired: o.miswired, Lifecycle: o.lifecycle, Obstacles: o.obstacles, Ignored: ignored,
				})
			}
		}
	}
	return all
}

func (o *options) sweep(stdout, stderr io.Writer) int {
	profiles := o.profiles()
	share := time.Duration(o.hours / float64(len(profiles)) * float64(time.Hour))
	status := exitOK
	for _, w := range profiles {
		begin := processorTime()
		var t storm.Tally
		s := storm.Sweep{Profile: w, Seed: o.seed, Time: share, Jobs: o.jobs, KeepGoing: o.keepGoing}
		err := s.Run(func(out storm.Outcome) bool {
			t.Add(out)
			for _, v := range out.Violations() {
				fmt.Fprintf(stdout, "%s seed %d: %v\n", w, out.Seed, &v)
			}
			return true
		})
		if err != nil {
			fmt.Fprintln(stderr, "pve-ha-storm:", err)
			return exitBroken
		}
		took := processorTime() - begin
		fmt.Fprintf(stdout, "%s: %.0f hours of %d clusters from seed %d on, %d broken; %.0f hours a minute of processor time; "+
			"after trouble all guests ran within %.0f s (half), %.0f s (99 %%), %.0f s (all)\n",
			w, t.Time.Hours(), t.Scenarios, o.seed, len(t.Broken), t.Time.Hours()/took.Minutes(),
			t.RecoveredWithin(0.5).Seconds(), t.RecoveredWithin(0.99).Seconds(), t.RecoveredWithin(1).Seconds())
		fmt.Fprintf(stdout, "%[1]s: %[2]v\n%[1]s: %[3]v\n", w, t.Timeline, t.Losses)
		if w.Policies {
			fmt.Fprintf(stdout, "%s: %v\n", w, t.Policies)
		}
		if w.Partial {
			fmt.Fprintf(stdout, "%s: %d evacuations\n", w, t.Evacuations)
		}
		if w.Reboots || w.PatchDay {
			fmt.Fprintf(stdout, "%s: %v\n", w, t.Reboots)
		}
		if w.Isolation {
			fmt.Fprintf(stdout, "%s: %v\n", w, t.Stops)
		}
		for _, invariant := range slices.Sorted(maps.Keys(t.PerlFaults)) {
			fmt.Fprintf(stdout, "%s: in %d a Perl daemon broke %s\n", w, t.PerlFaults[invariant], invariant)
		}
		if len(t.Broken) > 0 {
			status = exitBroken
			if err := o.keepShortest(w, t.Broken, stdout); err != nil {
				fmt.Fprintln(stderr, "pve-ha-storm:", err)
			}
		}
	}
	return status
}

// processorTime returns the CPU time that this process has used.
func processorTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// keepShortest saves one reduced scenario for each broken invariant.
func (o *options) keepShortest(w faults.Profile, broken []storm.Outcome, stdout io.Writer) error {
	if err := os.MkdirAll(o.keep, 0o755); err != nil {
		return err
	}
	done := map[string]bool{}
	for _, out := range broken {
		invariant := out.Violation.Number()
		if done[invariant] {
			continue
		}
		done[invariant] = true
		name := filepath.Join(o.keep, fmt.Sprintf("%s-%s-%d.storm", invariant, strings.ReplaceAll(w.String(), ", ", "-"), out.Seed))
		var text strings.Builder
		if err := storm.Shrink(w.Random(out.Seed), time.Duration(o.shrink*float64(time.Hour))).Encode(&text); err != nil {
			return err
		}
		if err := os.WriteFile(name, []byte(text.String()), 0o644); err != nil {
			return err
		}
		fmt.Fprintf(stdout, "the shortest scenario that breaks %s: pve-ha-storm replay %s\n", invariant, name)
	}
	return nil
}
