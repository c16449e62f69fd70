package availability

import (
	"bytes"
	"embed"
	"fmt"
	"time"

	"pveha/testbed/storm"
	"pveha/testbed/storm/scenario"
)

// Event is an ordinary operational event, in which pve-ha-go must not do worse than the Perl stack.
type Event struct {
	Name      string // of its scenario in the directory events
	Title     string
	Exception *Exception
	// Unclean allows the wait after an unclean event. The simulated machines must show such an event.
	Unclean bool
}

// Exception allows pve-ha-go to wait in an event. It never allows a reset.
type Exception struct {
	// Hazard names a scenario in the directory "hazards" that the waiting node cannot distinguish
	// from the event. In that scenario the Perl stack must run a guest twice, and pve-ha-go must
	// not.
	Hazard string
	// Calls is how often the administrator may be called in one run.
	Calls int
	// Delay is how much slower pve-ha-go may be, in addition to the usual tolerance.
	Delay time.Duration
}

// selfFencing is the time after which a node without quorum has certainly been reset.
const selfFencing = 120 * time.Second

// Events are the rows of the comparison. A pair is two nodes with a QDevice.
var Events = []Event{
	{Name: "power-cut", Title: "a node loses power"},
	{Name: "power-cut-of-master", Title: "the master loses power"},
	{Name: "power-off", Title: "a node is shut down"},
	{Name: "reboot", Title: "a node reboots"},
	{Name: "rolling-reboot", Title: "all nodes reboot, one after the other"},
	{Name: "crash-and-boot-30", Title: "a node crashes, and boots after 30 s"},
	{Name: "crash-and-boot-85", Title: "a node crashes, and boots after 85 s"},
	{Name: "master-crash-and-boot-85", Title: "the master crashes, and boots after 85 s"},
	{Name: "crash-beside-perl", Title: "the only pve-ha-go node among Perl nodes crashes, and boots after 30 s"},
	{Name: "reboot-beside-perl", Title: "the only pve-ha-go node among Perl nodes reboots"},
	{Name: "death-during-reboot", Title: "a node dies while another reboots", Unclean: true},
	{Name: "cut-20", Title: "a node is cut off for 20 s"},
	{Name: "cut-65", Title: "a node is cut off for 65 s"},
	{Name: "cut-90", Title: "a node is cut off for 90 s"},
	{Name: "cut-65-isolation-stop", Title: "a node with `on-isolation: stop` is cut off for 65 s"},
	{Name: "flapping-link", Title: "a link flaps: down 75 s, up 15 s"},
	{Name: "flapping-link-at-a-join", Title: "a link flaps, and goes down just as the node has rejoined"},
	{Name: "blackout", Title: "blackout, and all nodes return"},
	{Name: "blackout-one-lost", Title: "blackout, and one node never returns"},
	{Name: "blackout-staggered", Title: "blackout, and the nodes return three minutes apart", Unclean: true},
	{Name: "blackout-beside-a-dead-node", Title: "one node is fenced, and the others have a blackout"},
	{Name: "cold-start", Title: "all nodes are shut down, and all return"},
	{Name: "cold-start-one-lost", Title: "all nodes are shut down, and one never returns"},
	{Name: "cold-start-beside-a-dead-node", Title: "one node is fenced, and the others are shut down and return"},
	{Name: "cluster-shutdown", Title: "`cluster shutdown --start-at-boot`, and all nodes return"},
	{Name: "cluster-shutdown-beside-a-dead-node", Title: "the same, after one node was fenced"},
	{Name: "guest-crash", Title: "a guest crashes"},
	{Name: "migration-target-lost", Title: "the target of a migration loses power during the transfer"},
	{Name: "migration-target-lost-late", Title: "the target of a migration loses power just after the transfer"},
	{Name: "migration-target-shuts-down", Title: "the target of a migration is shut down"},
	{Name: "upgrade", Title: "an upgrade restarts the daemons on each node; then a guest crashes"},
	{Name: "corosync-restart", Title: "corosync restarts; then a guest crashes"},
	{Name: "pmxcfs-restart", Title: "pmxcfs restarts; then a guest crashes"},
	{Name: "stopped-daemons-reboot", Title: "one node's daemons are stopped, and another node reboots"},
	{Name: "stopped-daemons-guest-crash", Title: "one node's daemons are stopped, corosync restarts on another, and a guest crashes on the third"},
	{Name: "ups-master-first", Title: "a UPS script stops the daemons on each node, the master first"},
	{Name: "ups-master-last", Title: "a UPS script stops the daemons on each node, the master last"},
	{Name: "ups-at-once", Title: "a UPS script stops the daemons on all nodes at once"},
	{Name: "network-maintenance", Title: "all LRMs and then all CRMs are stopped, and the network goes down"},
	{Name: "pair-power-cut", Title: "pair: a node loses power"},
	{Name: "pair-crm-restarts-during-a-fencing", Title: "pair: a node loses power, and the CRM of the other restarts after 90 s"},
	{Name: "pair-outage-as-the-peer-dies", Title: "pair: a node loses power, and the other is cut off for 25 s", Unclean: true},
	{Name: "pair-corosync-restart-as-the-peer-dies", Title: "pair: a node loses power, and corosync restarts on the other"},
	{Name: "pair-reboot", Title: "pair: a node reboots"},
	{Name: "pair-stopped-daemons-reboot", Title: "pair: one node's daemons are stopped, and the other reboots"},
	{Name: "pair-blackout", Title: "pair: blackout, and both nodes return"},
	{Name: "pair-blackout-one-lost", Title: "pair: blackout, and one node never returns", Exception: &Exception{Hazard: "pair-peer-continued-alone", Calls: 1}},
	{Name: "pair-survivor-reboots", Title: "pair: one node is fenced, and the survivor reboots"},
	{Name: "pair-survivor-reboots-soon", Title: "pair: one node is shut down, and the other reboots 30 s later"},
	{Name: "pair-survivor-off-for-long", Title: "pair: one node is fenced, and the survivor is shut down for five minutes", Exception: &Exception{Hazard: "pair-peer-confirmed-meanwhile", Delay: selfFencing}},
	{Name: "pair-survivor-crashes", Title: "pair: one node is fenced, and the survivor crashes and boots after 30 s"},
	{Name: "pair-survivor-upgrade", Title: "pair: one node is fenced, the daemons of the survivor restart, and a guest crashes"},
	{Name: "pair-survivor-loses-qdevice", Title: "pair: one node is fenced, and the survivor loses the QDevice for 100 s", Unclean: true},
	{Name: "expected-1-of-two", Title: "`pvecm expected 1` on the last of two nodes", Exception: &Exception{Hazard: "expected-1-on-both-sides", Calls: 1}},
	{Name: "expected-1-of-three", Title: "`pvecm expected 1` on the last of three nodes", Exception: &Exception{Hazard: "expected-1-beside-a-majority", Calls: 2}},
	{Name: "expected-1-after-a-fence", Title: "`pvecm expected 1` on the last of three nodes, one of which was fenced earlier", Exception: &Exception{Hazard: "expected-1-beside-a-returned-node", Calls: 1, Delay: selfFencing}},
}

//go:embed events hazards unclean
var scenarios embed.FS

// load reads a scenario such as "events/reboot".
func load(name string) (*scenario.Scenario, error) {
	text, err := scenarios.ReadFile(name + ".storm")
	if err != nil {
		return nil, err
	}
	h, err := storm.Decode(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return h, nil
}
