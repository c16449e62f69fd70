package status

import (
	"fmt"
	"strings"

	"pveha/hactl/cmdline"
)

// statusKeys describes the keys of "status --json", in the order of the manual page.
// Objects come before their keys.
var statusKeys = []struct{ key, meaning string }{
	{"version", "Version of this format. It changes when a key is removed or changes its meaning, not when one is added."},
	{"node", "Node on which the command ran."},
	{"time", "When it ran, in seconds since 1970."},
	{"quorate", "Whether this node is in the quorate partition."},
	{"master", "The current or last master, null if there has never been one."},
	{"master.node", "Its node."},
	{"master.state", "active, idle, \"old timestamp - dead?\" or \"detected time drift!\"."},
	{"master.timestamp", "When it wrote its status, in seconds since 1970."},
	{"master.crs", "How the load of nodes is measured: basic, static, dynamic."},
	{"fencing", "The fencing of nodes."},
	{"fencing.state", "armed, standby, disarming or disarmed."},
	{"fencing.resource_mode", "freeze or ignore, while disarming or disarmed."},
	{"fencing.crm_watchdog", "active, standby or released."},
	{"nodes", "The nodes that the manager knows, sorted by name."},
	{"nodes.node", "Name of the node."},
	{"nodes.state", "As the manager sees it: online, maintenance, unknown, fence, gone."},
	{"nodes.lrm", "State of the LRM as in the plain status, unknown if it cannot be read."},
	{"nodes.lrm_state", "State that the LRM wrote."},
	{"nodes.lrm_mode", "Mode that the LRM wrote."},
	{"nodes.watchdog", "active, standby or released; absent if the LRM cannot be read."},
	{"nodes.timestamp", "When the LRM wrote its status, in seconds since 1970."},
	{"nodes.maintenance_requested", "Whether maintenance is requested."},
	{"nodes.active_services", "Number of services that keep the node busy."},
	{"nodes.maintenance_request_queued", "Whether a request to enable or disable maintenance has not been read by the CRM yet."},
	{"nodes.hardware_fencing", "True if the node would use fence devices as master; otherwise absent."},
	{"nodes.fence_step", "What the master is doing to fence the node; absent if nothing."},
	{"services", "The services, sorted by ID."},
	{"services.sid", "ID of the service."},
	{"services.node", "Node of the service; absent if unknown."},
	{"services.state", "State as in the plain status."},
	{"services.crm_state", "State in the manager's status; absent if the manager does not know it yet."},
	{"services.request_state", "Requested state; absent if the service is no longer configured."},
	{"services.running", "Whether its LRM reported that it is running, and does not say that it is down."},
	{"services.target", "Node to which it is being moved."},
	{"services.failed_nodes", "Nodes on which its start failed, in order."},
	{"services.maintenance_node", "Node to return to after its maintenance."},
	{"services.group", "Its group."},
	{"services.failback", "Whether it returns to a preferred node."},
	{"services.auto_rebalance", "Whether automatic balancing may move it."},
	{"services.max_restart", "Number of tries to start it again on a node."},
	{"services.max_relocate", "Number of other nodes to try after that."},
	{"services.comment", "Its comment."},
	{"services.guarded", "Whether it would be recovered without a fence device or a person; absent under a master that does not keep this."},
	{"services.waiting_for_proof", "True if it is not guarded and its node is lost; otherwise absent."},
	{"services.confirm_command", "The command that ends this wait, to be run once the node is off."},
	{"services.down", "There while the service is started and its LRM says that the guest is down and waits. The state is then starting."},
	{"services.down.reason", "What it waits for: lock, api, guest or node. A later release may add others."},
	{"services.down.what", "The name of that lock, guest or node."},
	{"services.down.since", "When it began to wait, in seconds since 1970, by the clock of its node."},
	{"services.down.text", "The same in words."},
	{"ignored_rules", "Rules that are not applied because a part of them is not understood, in the order of the file."},
	{"ignored_rules.rule", "ID of the rule."},
	{"ignored_rules.reason", "What is not understood."},
	{"ignored_rules.file", "File of the rule."},
	{"ignored_rules.line", "Line in the file, from 1."},
	{"pending_commands", "Commands that the CRM has not read yet, in order."},
	{"damaged_files", "Status files that cannot be parsed; absent if there are none. The exit status is then 255." +
		" If manager_status is among them, the states of master, fencing and services are unknown, and the other keys from it are empty."},
	{"damaged_files.file", "Path of the file."},
	{"damaged_files.line", "Line in the file, from 1."},
	{"damaged_files.cause", "What is wrong there."},
	{"cluster", "There from 'cluster shutdown' until the guests run again."},
	{"cluster.phase", "stopping, off, waiting (for nodes and storage) or starting."},
	{"cluster.start_at_boot", "Whether the cluster is to start after its next boot."},
	{"cluster.waiting_for", "In the phase waiting: up to five things that are not there yet, in words."},
	{"wait", "There while nodes start no guest, because offline nodes may have gone on alone and have newer files."},
	{"wait.nodes", "The nodes that wait."},
	{"wait.awaited", "The offline nodes that they wait for."},
	{"wait.timed", "Whether the wait ends by itself."},
	{"wait.confirm_commands", "The commands that end it, each to be run once its node is off."},
	{"misplaced", "Guests that run twice, or on a node that does not have their configuration; absent if there are none."},
	{"misplaced.sid", "ID of the service."},
	{"misplaced.nodes", "The online nodes on which it runs."},
	{"misplaced.stray_on", "Those of them that report that they do not have its configuration; absent if none does."},
	{"misplaced.twice", "Whether it runs on more than one node."},
}

// ManKeys is their section of the manual page.
func ManKeys() string {
	var b strings.Builder
	b.WriteString(".SH STATUS AS JSON\n.B status \\-\\-json\nprints one object.\n" +
		"With \\-\\-watch it prints one on a line at once, and another whenever more than a time has changed.\n" +
		"While the cluster cannot be read, that object has only version, node, time and error.\n" +
		"The keys, with a dot before those of inner objects:\n")
	for _, k := range statusKeys {
		fmt.Fprintf(&b, ".TP\n.B %s\n%s\n", cmdline.Roff(k.key), cmdline.RoffParagraph(k.meaning))
	}
	return b.String()
}
