// Package apt lists and installs the updates of a node for "cluster reboot --upgrade".
package apt

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/sections"
	"pveha/internal/inert"
)

// The scripts need nothing of pve-ha-go on the node.
var (
	//go:embed apt.sh
	aptScript string
	//go:embed upgrade.sh
	upgradeScript string
)

const (
	// upgradesDir has a folder for each upgrade of a node.
	upgradesDir = "/var/lib/pve-ha/upgrades/"
	answerTime  = time.Minute
	// refreshTime is well within the time after which a silent driver counts as lost.
	refreshTime = 140 * time.Second
)

var (
	// vitalPackages must not be removed.
	vitalPackages = []string{"proxmox-ve", "pve-manager", "pve-ha-manager", "pve-cluster", "pve-ha-go"}
	// releasePackages have the number of a release as the first part of their version.
	releasePackages = map[string]string{"base-files": "Debian", "pve-manager": "Proxmox VE"}

	upgradeID = regexp.MustCompile(`^\w[\w.-]*$`)
	// simulatedChange matches "Inst NAME [OLD] (NEW ...", where a new package has no old version, and "Remv NAME ...".
	simulatedChange = regexp.MustCompile(`^(?:Inst (\S+) (?:\[\S+\] )?\((\S+) |(?:Remv|Purg) (\S+))`)
	// dpkgStep matches the line with which dpkg turns to a package.
	dpkgStep = regexp.MustCompile(`^(Preparing to unpack|Unpacking|Setting up|Removing|Processing triggers for) `)
)

// Client implements [drain.Apt].
type Client struct {
	// Run runs a program on a node, and returns its standard output.
	Run func(ctx context.Context, node string, words []string, input io.Reader, limit time.Duration) (string, error)
}

// report has the lines of each section of the output of apt.sh.
type report map[string][]string

// call calls a function of apt.sh on a node.
func (c Client) call(ctx context.Context, node, input string, limit time.Duration, words ...string) (report, error) {
	out, err := c.Run(ctx, node, slices.Concat([]string{"sh", "-c", aptScript, "sh"}, words), strings.NewReader(input), limit)
	if err != nil {
		return nil, err
	}
	r, err := sections.Parse(out)
	if lines, hasFailed := r["failure"]; hasFailed {
		return nil, errors.New(cmp.Or(strings.Join(causeOfFailure(lines), "; "), "apt has failed without a message"))
	}
	return r, err
}

// Updates implements [drain.Apt].
func (c Client) Updates(ctx context.Context, node string, refresh bool) (drain.Updates, error) {
	function := "updates"
	if refresh {
		function = "refresh"
	}
	r, err := c.call(ctx, node, "", refreshTime, function)
	if err != nil {
		return drain.Updates{}, fmt.Errorf("cannot list the updates of %s: %w", node, err)
	}
	return r.updates(), nil
}

func (r report) updates() drain.Updates {
	u := drain.Updates{Installed: map[string]string{}, NeedsReboot: r["reboot-required"] != nil || !r.runsNextKernel()}
	for _, line := range r["installed"] {
		if fields := strings.Fields(line); len(fields) == 3 {
			u.Installed[fields[1]] = fields[2]
		}
	}
	versions := map[string]string{} // the last line counts, since apt may remove a package only for a while
	for _, line := range r["simulation"] {
		if match := simulatedChange.FindStringSubmatch(line); match != nil {
			versions[cmp.Or(match[1], match[3])] = match[2]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		p := record.Package{Name: name, From: u.Installed[name], To: versions[name]}
		u.Packages = append(u.Packages, p)
		if why := refusalOf(p); why != "" {
			u.Refusals = append(u.Refusals, why)
		}
	}
	return u
}

// runsNextKernel reports whether the running kernel is known to be the pinned one, or without a pin the newest.
func (r report) runsNextKernel() bool {
	next := r["next-kernels"]
	return next != nil && slices.Equal(next[:1], r["running-kernel"])
}

func refusalOf(p record.Package) string {
	from, _, _ := strings.Cut(p.From, ".")
	to, _, _ := strings.Cut(p.To, ".")
	product, tellsRelease := releasePackages[p.Name]
	switch {
	case p.To == "" && slices.Contains(vitalPackages, p.Name):
		return "it would remove " + p.Name
	case tellsRelease && from != "" && to != "" && from != to:
		return fmt.Sprintf("it would change the release of %s from %s to %s", product, from, to)
	}
	return ""
}

// Upgrade implements [drain.Apt].
func (c Client) Upgrade(ctx context.Context, node, id string, packages []record.Package) error {
	if !upgradeID.MatchString(id) {
		return fmt.Errorf("%.80q is no ID of an upgrade", id)
	}
	var list strings.Builder // as apt tells its hooks
	for _, p := range packages {
		name, _, _ := strings.Cut(p.Name, ":")
		fmt.Fprintln(&list, name, cmp.Or(p.To, "-"))
	}
	unit := "pve-ha-upgrade-" + id + ".service"
	if _, err := c.call(ctx, node, list.String(), answerTime, "start", upgradesDir+id, unit, upgradeScript); err != nil {
		return fmt.Errorf("cannot start the upgrade of %s: %w", node, err)
	}
	return nil
}

// Progress implements [drain.Apt].
func (c Client) Progress(ctx context.Context, node, id string) (drain.UpgradeProgress, error) {
	r, err := c.call(ctx, node, "", answerTime, "progress", upgradesDir+id)
	if err != nil {
		return drain.UpgradeProgress{}, fmt.Errorf("cannot ask %s about its upgrade: %w", node, err)
	}
	progress := drain.UpgradeProgress{Log: upgradesDir + id + "/log"}
	output, isRunning := r["running"]
	result, hasEnded := r["result"]
	switch {
	case isRunning:
		progress.State, progress.Output = drain.UpgradeRunning, lastLines(output, 1)
	case !hasEnded:
		progress.State = drain.UpgradeNotBegun
	case result == nil:
		progress.State, progress.Output = drain.UpgradeFailed, append(lastLines(r["log"], 1), "apt was interrupted")
	case result[0] == "0":
		progress.State = drain.UpgradeSucceeded
	default:
		progress.State, progress.Output = drain.UpgradeFailed, causeOfFailure(r["log"])
	}
	return progress, nil
}

// causeOfFailure picks some lines of apt's output: the first error of dpkg, with its reason in the next line and with what
// the package's script has said before, or else the first errors of apt, or else the end.
func causeOfFailure(lines []string) []string {
	const most = 5
	if i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "dpkg: error") }); i >= 0 {
		first := i
		for first > 0 && !dpkgStep.MatchString(lines[first-1]) {
			first--
		}
		return lastLines(lines[first:min(i+2, len(lines))], most)
	}
	if errs := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.HasPrefix(line, "E: ") }); len(errs) > 0 {
		lines = errs[:min(2, len(errs))]
	}
	return lastLines(lines, most)
}

// lastLines returns some lines from the end of a log, fit for a message.
func lastLines(lines []string, count int) (last []string) {
	for _, line := range lines[max(0, len(lines)-count):] {
		last = append(last, fmt.Sprintf("%.300s", inert.Line(line)))
	}
	return last
}
