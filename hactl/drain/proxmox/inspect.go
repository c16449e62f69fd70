package proxmox

import (
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/sections"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// inspectScript reads the files behind the API's lists of tasks and replications, because every call of pvesh takes
// seconds. It needs nothing of pve-ha-go on the node.
//
//go:embed inspect.sh
var inspectScript string

// watchedUnits have to be active after a reboot if they were before.
var watchedUnits = []string{
	"pve-ha-crm", "pve-ha-lrm", "watchdog-mux", "pvestatd", "pvedaemon", "pveproxy", "pve-firewall", "corosync-qdevice", "multipathd", "frr",
}

// Inspect implements [drain.Nodes].
func (n Nodes) Inspect(ctx context.Context, nodes ...string) map[string]drain.Host {
	owners, err := n.Owners.Guests(ctx)
	answers := make([]drain.Host, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		if err != nil {
			answers[i].Err = platform.Errorf("cannot list the {guests}: %w", err)
			continue
		}
		all.Go(func() { answers[i] = n.inspect(ctx, node, owners) })
	}
	all.Wait()
	hosts := map[string]drain.Host{}
	for i, node := range nodes {
		hosts[node] = answers[i]
	}
	return hosts
}

func (n Nodes) inspect(ctx context.Context, node string, owners store.Guests) drain.Host {
	guests, err := n.guests(ctx, node, owners)
	if err != nil {
		return drain.Host{Err: err}
	}
	out, err := n.run(ctx, node, slices.Concat([]string{"sh", "-c", inspectScript, "sh"}, watchedUnits))
	if err != nil {
		return drain.Host{Err: fmt.Errorf("cannot inspect %s: %w", node, err)}
	}
	var r report
	r, err = sections.Parse(out)
	if err != nil {
		return drain.Host{Err: fmt.Errorf("cannot inspect %s: %w", node, err)}
	}
	host := r.host()
	host.Guests = guests
	if host.Boot, err = parseBoot(strings.Join(r["boot"], "")); err != nil {
		return drain.Host{Err: fmt.Errorf("cannot inspect %s: %w", node, err)}
	}
	return host
}

// report has the lines of each section of the script's output.
type report map[string][]string

func (r report) host() drain.Host {
	host := drain.Host{
		Tasks: r.tasks(), Parts: networkParts(strings.Join(r["interfaces"], "\n")),
		Upgrading: r["dpkg-locks"] != nil, Unconfigured: r["unconfigured"], Conntrack: r["conntrack"] != nil,
	}
	for _, sid := range r["guests"] {
		host.Processes = append(host.Processes, ha.SID(sid))
	}
	if lines, isKnown := r["multipath"]; isKnown {
		host.Parts[record.Multipath] = activePaths(lines)
	}
	if states := r["units"]; len(states) == len(watchedUnits) {
		host.Parts[record.Service] = map[string]int{}
		for i, unit := range watchedUnits {
			if states[i] == "active" || states[i] == "reloading" {
				host.Parts[record.Service][unit] = 1
			}
		}
	}
	return host
}

// activePath matches a working path in the output of "dmsetup status", where a failed one has an F, or one of NVMe.
var activePath = regexp.MustCompile(` \d+:\d+ A\b|^controller live$`)

// activePaths counts the working paths of each device.
func activePaths(lines []string) map[string]int {
	paths := map[string]int{}
	for _, line := range lines {
		if name, status, found := strings.Cut(line, ": "); found {
			paths[name] += len(activePath.FindAllString(status, -1))
		}
	}
	return paths
}
