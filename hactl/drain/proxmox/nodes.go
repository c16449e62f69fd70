// Package proxmox lets a drain act on the nodes of Proxmox VE, with pvesh, ssh and systemctl.
//
// Each program runs on the node that it is about. pvesh could forward a call by itself, but would then load its modules
// twice, which takes most of its time.
package proxmox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pveha/hactl/drain"
	"pveha/hactl/historyquery"
	"pveha/internal/store"
)

// Nodes implements [drain.Nodes].
type Nodes struct {
	Local string // the name of this node
	// Peers returns the nodes of the cluster, for ssh.
	Peers  func(ctx context.Context) ([]historyquery.Peer, error)
	Owners store.Owners
}

// storageRow is an element of the API's list of storages. Even with the option enabled, the list has the storages that are
// restricted to other nodes.
type storageRow struct {
	ID      string      `json:"storage"`
	Enabled json.Number `json:"enabled"`
	Active  json.Number `json:"active"`
}

// Storages implements [drain.Nodes].
func (n Nodes) Storages(ctx context.Context, node string) (map[string]bool, error) {
	rows, err := get[storageRow](ctx, n, node, "storage", "--enabled", "1")
	if err != nil {
		return nil, fmt.Errorf("cannot list the storages of %s: %w", node, err)
	}
	active := map[string]bool{}
	for _, row := range rows {
		if row.Enabled != "0" {
			active[row.ID] = row.Active == "1"
		}
	}
	return active, nil
}

// get returns a list of a node's API. The list is the last line of the output, because a login script may print others.
func get[Row guestRow | storageRow](ctx context.Context, n Nodes, node, path string, options ...string) ([]Row, error) {
	out, err := n.run(ctx, node, slices.Concat([]string{"pvesh", "get", "/nodes/" + node + "/" + path}, options, []string{"--output-format", "json"}))
	if err != nil {
		return nil, err
	}
	var rows []Row
	if err := json.Unmarshal([]byte(lastLine(out)), &rows); err != nil || rows == nil {
		return nil, fmt.Errorf("pvesh has answered with %.80q, which is no list", lastLine(out))
	}
	return rows, nil
}

const bootIDFile = "/proc/sys/kernel/random/boot_id"

var (
	bootIDPattern = regexp.MustCompile(`^[0-9a-f-]{36}$`)
	errNoBootID   = errors.New("that is no boot ID")
)

// Boot implements [drain.Nodes].
func (n Nodes) Boot(ctx context.Context, node string) (drain.Boot, error) {
	// is-system-running fails in every state but "running".
	out, err := n.run(ctx, node, []string{"sh", "-c", `echo "$(cat ` + bootIDFile + `) $(systemctl is-system-running)"`})
	if err != nil {
		return drain.Boot{}, fmt.Errorf("cannot ask %s for its boot: %w", node, err)
	}
	return parseBoot(lastLine(out))
}

// parseBoot reads the ID of a boot, followed by the state of systemd.
func parseBoot(line string) (drain.Boot, error) {
	id, state, _ := strings.Cut(line, " ")
	if !bootIDPattern.MatchString(id) {
		return drain.Boot{}, fmt.Errorf("%.80q: %w", id, errNoBootID)
	}
	return drain.Boot{ID: id, Stopping: state == "stopping"}, nil
}

// journalID matches a boot ID as the journal writes it, in the groups that the kernel separates with dashes.
var journalID = regexp.MustCompile(`^([0-9a-f]{8})([0-9a-f]{4})([0-9a-f]{4})([0-9a-f]{4})([0-9a-f]{12})$`)

// NextBoot implements [drain.Nodes]. journalctl fails if it lacks either boot, and prints only a hint if the journal is volatile.
func (n Nodes) NextBoot(ctx context.Context, node, bootID string) (string, error) {
	const script = `timeout 30 journalctl --boot "$1+1" --lines 1 --output cat --output-fields _BOOT_ID || true`
	out, err := n.run(ctx, node, []string{"sh", "-c", script, "sh", strings.ReplaceAll(bootID, "-", "")})
	if err != nil {
		return "", fmt.Errorf("cannot ask %s for its boots: %w", node, err)
	}
	groups := journalID.FindStringSubmatch(lastLine(out))
	if groups == nil {
		return "", nil
	}
	return strings.Join(groups[1:], "-"), nil
}

// Reboot implements [drain.Nodes].
func (n Nodes) Reboot(ctx context.Context, node, bootID string) error {
	return n.endBoot(ctx, node, bootID, "reboot")
}

// endBoot runs a command of systemctl if the node still has a boot ID.
func (n Nodes) endBoot(ctx context.Context, node, bootID, command string) error {
	if !bootIDPattern.MatchString(bootID) {
		return fmt.Errorf("%.80q: %w", bootID, errNoBootID)
	}
	_, err := n.run(ctx, node, []string{"sh", "-c", `if [ "$(cat ` + bootIDFile + `)" = ` + bootID + ` ]; then systemctl ` + command + `; fi`})
	return err
}
