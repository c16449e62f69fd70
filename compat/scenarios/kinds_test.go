package scenarios

// waits matches what the pve-ha-go master says about a service that is not protected.
const waits = "guests may still run there without a watchdog|state changed from 'recovery' to '(started|request_stop)'\\s*$"

// nativeKinds are all kinds of decisions that differ between a real node and the Perl
// stack. The first one that matches is used.
var nativeKinds = []kind{
	{
		name:    "unprotected guest",
		product: "If its node is lost, it waits for a fence device, for `ha-manager fence confirm`, or for the node to return.",
		why: "The LRM has not acknowledged it since it was added, unfrozen, rearmed or migrated, so it [may be running without a " +
			"watchdog](fencing.md#watchdog-protected-services).",
		native: waits, words: waits,
	},
	{
		name:    "start on a node in state fence",
		product: "If the node is online again, the service stays in `request_start` until the fencing has finished.",
		why:     "The guest may already be running, and an LRM that has an active service but no lock resets its node.",
		native:  "waits until the fencing of node", words: "waits until the fencing of node",
	},
	{
		name:    "shutdown of a disarmed node",
		product: "Its frozen guests are shut down first. If the node stays off, they are recovered after `arm-ha`, as the shutdown policy allows.",
		why:     "The Perl stack does not stop them, so they are killed with the node.",
		native:  "stopping frozen services first", words: "stopping frozen services first|from 'freeze' to 'fence'",
	},
	{
		name:    "disarm during a move",
		product: "The LRM keeps its lock and watchdog until all services of its node have finished moving.",
		why:     "The Perl LRM releases and retakes the lock in alternate rounds, and the free lock makes the node look dead.",
		perl:    "lrm: HA disarm requested, releasing agent lock",
	},
	{
		name:    "shutdown without a lock",
		product: "A node that shuts down without quorum or without its lock stops all guests immediately.",
		why:     "The watchdog would reset it before it could regain the lock.",
		native:  "has lost its lock, stopping all services here",
		words:   "has lost its lock, stopping all services here|unable to write lrm status file",
	},
	{
		name:    "node without guests loses quorum",
		product: "If no managed guest has run there since its boot, its LRM closes the watchdog, and the node stays up.",
		why:     "The Perl LRM lets the node be reset, which stops only the guests outside HA.",
		native:  "lost_agent_lock => wait_for_agent_lock", words: "lost_agent_lock => wait_for_agent_lock",
	},
	{
		name:    "guest that delays a shutdown",
		product: "The LRM logs the guest, retries the stop and eventually forces it. Guests that no other node can take are stopped.",
		why:     "The Perl LRM either exits while a guest still runs, or waits forever without logging why.",
		perl:    `lrm: (exit \(loop end\)|unable to stop service|service '.*' not on this node)`,
		native:  "(reboot|shutdown) waits for service",
		words:   "(reboot|shutdown) waits for service|cannot be stopped: the watchdog of this node|found no other node for|has made no progress for",
	},
	{
		name:    "locked guest",
		product: "A move is retried for 2 minutes, a start for an hour, and a stop for a day or until `started` is requested.",
		why:     "The Perl stack treats the service as failed, although the lock of a backup goes away by itself.",
		native:  "is locked .*, trying again", words: "is locked .*(trying again|giving up)|withdrawing the stop that waits|from 'request_stop' to 'started'",
	},
	{
		name:    "failed start",
		product: "The LRM reports the last failed start 10 seconds later, and guests that must stay with this one follow it to the next node.",
		why: "The delay gives unavailable storage as long to recover as under the Perl stack. There, two such guests keep pulling the failed one" +
			" back.",
		perl: "crm: (starting service .* failed, relocating service|recovery policy for service .* failed)", words: "goes to node .* with service",
	},
	{
		name:    "groups that cannot be converted",
		product: "An attempt to convert groups to rules is logged only if its result has changed.",
		why:     "The master keeps retrying while the cluster has an older node, which would fill the journal.",
		perl:    "crm: start ha group migration", words: "ha groups migration: lrm .* is in state",
	},
	{
		name:    "node returns during its fencing",
		product: "Its services are recovered as soon as its LRM reports that their guests are gone.",
		why:     "The node has rebooted, so there is no need to wait for its old lock to expire.",
		native:  "is back, and reports that its guests are gone", words: "is back, and reports that its guests are gone",
	},
	{
		name:    "lock that expires early",
		product: "A free lock counts as fencing only after the node has been offline for 100 seconds.",
		why:     "Locks expire by the wall clock of one node, which may jump forward.",
		perl:    "crm: got lock 'ha_agent_",
	},
	{
		name: "self-fencing timeout",
		product: "The lock of a lost node, or of a lost master, is taken within 98 seconds after it left. Nodes that are lost together all enter the" +
			" state `fence` before the first lock is taken.",
		why:    "Each node has published that its watchdog resets it within 92 seconds.",
		native: "crm: (got lock 'ha_(agent_|takeover_lock)|fencing: took the lock)",
		words:  "before it expired|got lock 'ha_takeover_lock'|says that its guest may be there",
	},
	{
		name:    "node fails together with the master",
		product: "The new master already knows how long each node has been offline.",
		why:     "A new Perl master waits another minute before it fences the node.",
		native:  "crm: .*state changed from '.*' (to|=>) 'fence'",
	},
	{
		name:    "stalled master",
		product: "If a node leaves while the master hangs or skips rounds, at most 20 seconds of that pause count towards the fence delay.",
		why:     "After a long pause, a Perl master fences a node the moment it leaves.",
		perl:    "crm: service '.*': state changed from '.*' to 'fence'", after: "crm: temporary inconsistent cluster state",
	},
	{
		name:    "frozen guests",
		product: "The LRM takes its lock before it reports that it is active again.",
		why:     "After that report, a Perl master would take a free lock to mean that the node is dead.",
		native:  "lrm: got lock 'ha_agent_",
	},
	{
		name:    "frozen guest in maintenance",
		product: "A frozen guest that is stopped is thawed on a node in maintenance too, and then moved away or started there.",
		why:     "With the Perl stack it stays down until the maintenance ends.",
		native:  "crm: service '.*': state changed from 'freeze' to '(started|request_stop)'", after: "maintenance",
	},
	{
		name:    "restart during a move",
		product: "A restarting LRM still executes the moves that were requested earlier.",
		why:     "Otherwise the master would wait for their results while the LRM waits for the master.",
		native:  "lrm: service .* - start (migrate|relocate) to node",
	},
	{
		name:    "unchanged status",
		product: "The LRM reads its commands first, and rewrites an unchanged status only every 20 seconds.",
		why:     "Every write is replicated to all nodes.",
		perl:    "lrm: unable to write lrm status file",
	},
	{
		name:    "command that does not apply",
		product: "The result depends on where the guest is and whether it runs, not on an exit code.",
		why:     "The Perl stack reports an error although nothing is wrong.",
		perl:    "lrm: resource agent .* finished - failed to execute",
	},
	{
		name:    "move without a target",
		product: "With rebalancing on start, a guest starts where it is if no node is allowed, or if a disarm has dropped its target.",
		why:     "The Perl stack issues a move with an empty target, and starts the guest only after that has failed.",
		perl:    "crm: service .*: re-balance selected new node  for startup", after: "to 'request_start_balance'",
		native: "crm: service '.*': state changed from 'request_start_balance' to 'started'",
	},
	{
		name:    "grace period",
		product: "The LRM keeps updating its watchdog for 20 seconds after the last lock refresh, unless a node of a mixed cluster is offline.",
		why:     "This lets /etc/pve hang for a minute without a reset. A disconnected node still resets 28 seconds before its lock expires.",
		perl:    "watchdog: execute power .* off",
	},
	{
		name:    "guest moved by hand",
		product: "A simulated guest runs on the node to which the administrator has moved it.",
		why:     "This affects only the simulator. In the recordings only the configuration moves, and the guest then runs twice.",
		perl:    "lrm: starting service",
	},
	{
		name:    "move to a node without protection",
		product: "A live migration waits up to 150 seconds for the target's LRM to have its lock and watchdog, and does not start without them.",
		why:     "Otherwise the guest would run twice if the target lost its network.",
		perl:    "lrm: (service .* - start migrate to node|service .* not moved .migration error|unable to live migrate running container)",
		words:   "not moved: (the LRM of node '.*' has no lock to protect it there|node '.*' reboots, or restarts its LRM)",
	},
	{
		name:    "disarm in maintenance",
		product: "A node in maintenance also closes its watchdog, and the master waits for that.",
		why:     "The Perl stack reports HA as disarmed while such a node with a pinned guest can still reset.",
		native:  "lrm: HA disarm requested during maintenance", words: "is in maintenance, and its LRM keeps the watchdog open",
	},
	{
		name:    "service on another node",
		product: "If an LRM reports that a service is not on its node, the master follows the guest's configuration.",
		why:     "This happens after a manual move, or if a node reset before it reported a move. The Perl stack treats it as an error.",
		perl:    "crm: service '.*' - migration failed: service registered on wrong node", native: "crm: fixup service '.*' location",
	},
	{
		name:    "restarting LRM",
		product: "Its services are frozen before any other decision is made about them.",
		why:     "A restarting Perl LRM executes no new commands, so it would otherwise deadlock with the master.",
		native:  "crm: (service '.*': state changed from 'started' to 'freeze'|ignore service .* the LRM of node '.*' restarts)",
		words:   "the LRM of node '.*' restarts",
	},
	{
		name:    "maintenance ends during a restart",
		product: "An LRM whose restart waits for its guests to leave restarts as usual once the maintenance has ended.",
		why:     "In the Perl stack the node stays in maintenance for as long as one guest cannot leave, and takes no guests in a recovery.",
		after:   "Restarting LRM in maintenance mode may be delayed",
		native:  "lrm: restart LRM, freeze all services",
	},
	{
		name:    "unknown command",
		product: "It is reported in the journal, the cluster log and a notification, along with the nodes that have a newer release.",
		why:     "The user was told that the command is queued, and is unlikely to read the master's journal.",
		native:  "HA command not carried out", words: "HA command not carried out",
	},
	{
		name:    "move that keeps failing",
		product: "The master retries after 10 seconds, on another node if it can, and doubles the interval up to 10 minutes, while the guest keeps running.",
		why:     "The Perl stack retries in every round, each time with a new task and transfer.",
		perl:    `crm: ((auto rebalance - )?(migrate|relocate) |dropping maintenance fallback node|moving service '.*' back to)`, after: "migration failed (exit code",
		words: `is passed over: a move to that node has failed`,
	},
	{
		name:    "target that shuts down",
		product: "The master selects no node whose LRM is shutting down or restarting, and no guest is moved to a node that is shutting down.",
		why:     "The guest would be stopped for the move, and stay down until that node is back or fenced.",
		perl:    `crm: ((auto rebalance - )?(migrate|relocate|recover) |dropping maintenance fallback node|moving service '.*' back to|service .*: re-balance selected)`,
		native:  "node '.*' shuts down", words: "node '.*' shuts down", after: " LRM, ",
	},
	{
		name:    "silent LRM",
		product: "No service is sent to a node whose LRM has not written its status for 60 seconds.",
		why:     "That LRM is dead or hung, so the service would not start or would run without a watchdog.",
		perl:    "crm: ((auto rebalance - )?migrate |dropping maintenance fallback node|moving service '.*' back to)",
		native:  "the LRM of node '.*' is silent", words: "the LRM of node '.*' is silent",
	},
	{
		name:    "member that cannot work",
		product: "The administrator is notified if a node is a member, has services, and its LRM stays silent.",
		why:     "Its guests may be down, while the Perl stack shows them as started.",
		native:  "is a cluster member, but its LRM does not work", words: "is a cluster member, but its LRM does not work",
	},
}
