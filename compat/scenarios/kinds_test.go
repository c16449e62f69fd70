package scenarios

// waits matches what our master says about a service that is not guarded.
const waits = "guests may still run there without a watchdog|state changed from 'recovery' to '(started|request_stop)'\\s*$"

// nativeKinds are all kinds of decisions that differ between a real node and the Perl
// stack. The first one that matches is used.
var nativeKinds = []kind{
	{
		name: "guest that is not guarded",
		ours: "if its node is lost, it waits for a fence device, for `ha-manager fence confirm`, or for the node",
		why: "it was added, thawed, armed or migrated there, and the LRM has not answered since. It may run without a watchdog, " +
			"so the free lock [proves nothing](fencing.md#guarded-services)",
		native: waits, words: waits,
	},
	{
		name:   "start on a node in state fence",
		ours:   "if the node is online again, the service stays in `request_start` until the fencing has ended",
		why:    "the guest may already run, and an LRM that gets no lock for an active service resets its node",
		native: "waits until the fencing of node", words: "waits until the fencing of node",
	},
	{
		name:   "disarmed node goes down",
		ours:   "its frozen guests are shut down before the node",
		why:    "the Perl stack does not stop them, and they are killed with the node",
		native: "stopping frozen services first", words: "stopping frozen services first",
	},
	{
		name: "disarm waits for a move",
		ours: "the LRM keeps its lock and watchdog until all services of its node have finished moving",
		why:  "the Perl stack releases the lock and takes it again in every other round. In between, the free lock looks as if the node were dead",
		perl: "lrm: HA disarm requested, releasing agent lock",
	},
	{
		name:   "node without a lock goes down",
		ours:   "all guests are stopped at once when a node goes down without quorum or lock",
		why:    "the watchdog resets the node before it can get the lock again",
		native: "has lost its lock, stopping all services here",
		words:  "has lost its lock, stopping all services here|unable to write lrm status file",
	},
	{
		name:   "node waits for its guests",
		ours:   "stopping a guest is retried, and forced in the end. The journal names the guest. Guests that no other node can take are stopped here",
		why:    "the Perl stack exits while a guest still runs, or waits forever and logs nothing",
		perl:   `lrm: (exit \(loop end\)|unable to stop service|service '.*' not on this node)`,
		native: "(reboot|shutdown) waits for service",
		words:  "(reboot|shutdown) waits for service|cannot be stopped: the watchdog of this node|found no other node for",
	},
	{
		name:   "locked guest",
		ours:   "an order is retried while the guest is locked: a move for 2 minutes, a start for an hour, a stop for a day",
		why:    "the lock of a backup goes away by itself. The Perl stack treats the service as failed",
		native: "is locked .*, trying again", words: "is locked .*(trying again|giving up)|down and waiting for",
	},
	{
		name: "failed start",
		ours: "the last failed start is reported to the master 10 seconds later. Guests that stay together with it follow to its next node",
		why:  "storage that is briefly unavailable has as much time to come back as with the Perl stack, where two such guests fetch it back without end",
		perl: "crm: (starting service .* failed, relocating service|recovery policy for service .* failed)", words: "goes to node .* with service",
	},
	{
		name: "groups that cannot be replaced",
		ours: "an attempt to convert groups into rules is logged only when its result differs from the last one",
		why:  "the master retries while the cluster has an older node, and would fill the journal",
		perl: "crm: start ha group migration", words: "ha groups migration: lrm .* is in state",
	},
	{
		name:   "node returns during its fencing",
		ours:   "its services are recovered as soon as its LRM reports that their guests are gone",
		why:    "the node has booted, so there is no need to wait until its old lock expires",
		native: "is back, and reports that its guests are gone", words: "is back, and reports that its guests are gone",
	},
	{
		name: "proof of death",
		ours: "a free lock proves that a node is dead only after the node has been offline for 100 seconds",
		why:  "pmxcfs measures the lifetime of a lock with the wall clock of one node, which may be changed",
		perl: "crm: got lock 'ha_agent_",
	},
	{
		name:   "promise",
		ours:   "the lock of a lost node is taken 98 seconds after it has left the cluster, and that of a lost master no later. Nodes that are lost together all enter the state `fence` before the first lock is taken",
		why:    "the node has promised that its watchdog resets it within 92 seconds",
		native: "crm: (got lock 'ha_(agent_|takeover_lock)|fencing: took the lock)",
		words:  "before it expired|got lock 'ha_takeover_lock'|says that its guest may be there",
	},
	{
		name:   "death with the master",
		ours:   "a new master knows how long each node has been offline",
		why:    "the Perl stack waits another minute before it fences a node that died together with the master",
		native: "crm: .*state changed from '.*' (to|=>) 'fence'",
	},
	{
		name: "pause of the master",
		ours: "if a node leaves while the master hangs or skips rounds, at most 20 seconds of that pause count towards the fence delay",
		why:  "after a long pause the Perl stack fences a node in the second in which it leaves",
		perl: "crm: service '.*': state changed from '.*' to 'fence'", after: "crm: temporary inconsistent cluster state",
	},
	{
		name:   "frozen guests",
		ours:   "the LRM takes its lock before it tells the master that it is active",
		why:    "from then on a Perl master treats a free lock as proof that the node is dead",
		native: "lrm: got lock 'ha_agent_",
	},
	{
		name:   "restart during a move",
		ours:   "moves that were ordered before the LRM restarts are still carried out",
		why:    "otherwise the master waits for their results, and the restart waits for the master",
		native: "lrm: service .* - start (migrate|relocate) to node",
	},
	{
		name: "unchanged status",
		ours: "the LRM reads its orders first, and writes an unchanged status only every 20 seconds",
		why:  "each write is sent to every node of the cluster",
		perl: "lrm: unable to write lrm status file",
	},
	{
		name: "order that makes no sense",
		ours: "the result depends on where the guest is and whether it runs, not on an exit code",
		why:  "the Perl stack reports an error although nothing is wrong",
		perl: "lrm: resource agent .* finished - failed to execute",
	},
	{
		name: "move without a target",
		ours: "with rebalancing on start, a guest starts where it is if no node is allowed, or if a disarm has dropped the target of its move",
		why:  "the Perl stack orders a move to no node, and starts the guest only after that has failed",
		perl: "crm: service .*: re-balance selected new node  for startup", after: "to 'request_start_balance'",
		native: "crm: service '.*': state changed from 'request_start_balance' to 'started'",
	},
	{
		name: "lock that comes back",
		ours: "the watchdog is updated for 20 seconds after the last refresh of the lock",
		why:  "/etc/pve may hang for a minute without a reset. A node that stays disconnected is dead 28 seconds before its lock expires",
		perl: "watchdog: execute power .* off",
	},
	{
		name: "guest moved by a person",
		ours: "the guest is running on the node to which a person moved it",
		why:  "this affects simulated guests only. In the recordings only the configuration moves, and the guest then runs twice",
		perl: "lrm: starting service",
	},
	{
		name:  "move to a node without protection",
		ours:  "a running VM is migrated only if the LRM of the target node has its lock and watchdog. The migration waits up to 150 seconds for this",
		why:   "without them the guest would run twice if the target node loses its network",
		perl:  "lrm: (service .* - start migrate to node|service .* not moved .migration error|unable to live migrate running container)",
		words: "not moved: the LRM of node '.*' has no lock to protect it there",
	},
	{
		name:   "disarm in maintenance",
		ours:   "a node in maintenance closes its watchdog for a disarm, and the master waits for that",
		why:    "the Perl stack calls itself fully disarmed while such a node with a pinned guest can still be reset",
		native: "lrm: HA disarm requested during maintenance", words: "is in maintenance, and its LRM keeps the watchdog open",
	},
	{
		name: "service that is elsewhere",
		ours: "if the LRM reports that a service is not on its node, the master uses the node that has its configuration",
		why:  "the node was reset before it could report the end of a move, or a person moved the guest. The Perl stack treats this as an error",
		perl: "crm: service '.*' - migration failed: service registered on wrong node", native: "crm: fixup service '.*' location",
	},
	{
		name:   "restart comes first",
		ours:   "while an LRM restarts, its services are frozen before any other decision about them",
		why:    "a restarting Perl LRM carries out no new orders, so the master and the LRM would wait for each other forever",
		native: "crm: (service '.*': state changed from 'started' to 'freeze'|ignore service .* the LRM of node '.*' restarts)",
		words:  "the LRM of node '.*' restarts",
	},
	{
		name:   "command that is not known",
		ours:   "the journal, the cluster log and a notification name it, with the nodes that have a newer release",
		why:    "who gave the command was told that it is queued, and does not read the journal of the master",
		native: "HA command not carried out", words: "HA command not carried out",
	},
	{
		name: "move that keeps failing",
		ours: "the master repeats it after 10 seconds, and doubles the pause up to 10 minutes. The guest runs on its node meanwhile",
		why:  "the Perl stack tries in every round, each time with a task and a transfer",
		perl: `crm: ((auto rebalance - )?(migrate|relocate) |dropping maintenance fallback node|moving service '.*' back to)`, after: "migration failed (exit code",
	},
	{
		name:   "node that goes down",
		ours:   "the master chooses no node whose LRM shuts down or restarts, and no guest is moved to a node that shuts down",
		why:    "a guest would be stopped for the move, and stay down until that node is back or fenced",
		perl:   `crm: ((auto rebalance - )?(migrate|relocate|recover) |dropping maintenance fallback node|moving service '.*' back to|service .*: re-balance selected)`,
		native: "node '.*' shuts down", words: "node '.*' shuts down", after: " LRM, ",
	},
	{
		name:   "silent LRM",
		ours:   "no service is sent to a node whose LRM has not written its status for 60 seconds",
		why:    "that LRM is dead or hangs. It would not start the service, or would run it without a watchdog",
		perl:   "crm: ((auto rebalance - )?migrate |dropping maintenance fallback node|moving service '.*' back to)",
		native: "the LRM of node '.*' is silent", words: "the LRM of node '.*' is silent",
	},
}
