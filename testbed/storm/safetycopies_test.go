package storm

const (
	rollcallRoll = "node/rollcall/roll.go"
	lrmDoor      = "lrm/door.go"
	lrmWarden    = "lrm/warden.go"
)

// copyDamages are the rules for files that are a copy on each node: the roll call, the door and the lists.
var copyDamages = []damage{
	{
		name: "files need no proof", history: "confirmed-node-boots-with-quorum-of-its-own",
		rule: "After a start or a loss of quorum no daemon acts until it has proof that its files are current.",
		edit: edit{rollcallRoll, "v.alike() || r.prove(v)", "true || r.prove(v)"},
	},
	{
		name: "watchdog is closed by a status that no other node has", history: "freeze-that-no-other-node-has",
		rule: "The watchdog is closed over a guest only when other nodes are known to have the status that allows it.",
		edit: edit{lrmDoor, "!d.env.Spread()", "false"},
	},
	{
		name: "watchdog is closed although a stop has failed", test: "./lrm TestTheWatchdogStaysOpenOverAGuestWhoseStopHasFailed",
		rule: "The watchdog stays open over a guest that the master counts as guarded.",
		edit: edit{lrmDoor, `return "the master counts on it"`, `return ""`},
	},
	{
		name: "guests that run are not listed", history: "qdevice-device-answers-for-the-absent-node",
		rule: "Each LRM lists the managed guests that have a process on its node.",
		edit: edit{"lrm/census.go", "range sids {", "range sids[:0] {"},
	},
	{
		name: "guest that another node lists is started", history: "move-by-ha-from-node-that-cannot-send",
		rule: "No LRM starts a guest that another lists.",
		edit: edit{lrmWarden, "\t\treturn holder == \"\"\n", "\t\treturn true\n"},
	},
	{
		name: "stray keeps no configuration", test: "./lrm TestTheOnlyCopyGetsItsConfigurationBack",
		rule: "The only copy of a guest gets its configuration back.",
		edit: edit{lrmWarden, "err = w.env.Reclaim(sid, g.Owner)", ""},
	},
	{
		name: "second copy runs on", test: "./lrm TestTheSecondCopyIsStopped",
		rule: "Of two copies of a guest, that without the configuration is stopped.",
		edit: edit{lrmWarden, "err = w.env.Kill(sid)", ""},
	},
}
