package repocheck_test

// A pattern matches packages by their directory in this repository, or by the import path
// of other packages. "*" stands for one element, "/..." at the end for everything below
// as well, and "..." alone for every package.
type pattern string

// layers are the top-level directories, from the lowest up. A package must not import packages of
// a higher layer, or of another layer in the same row: the CRM and the LRM communicate
// only through status files, even between nodes with different versions.
var layers = [][]string{
	{"internal"},
	{"cfgparse", "pmxcfsio", "watchdogmux"},
	{"node"},
	{"crm", "lrm"},
	{"hactl"},
	{"packaging"},
	{"observer", "simulator"},
	{"testbed"},
	{"etcd", "web"},
	{"compat"},
	{"fuzz"},
}

// referenceDir is the directory of the daemons that decide as the Perl stack does.
const referenceDir = "testbed/perlstack"

// sharedWithReference are the packages that the reference may use as a whole: formats, rules and scores.
var sharedWithReference = []pattern{referenceDir + "/...", "internal/ha", "internal/release", "cfgparse/hacfg", "crm/rules", "crm/usage"}

// valuesOfEnvironments are the only names that the reference may use of any other package. They are plain
// data, which the environments take and return.
var valuesOfEnvironments = map[string][]string{
	"crm":           {"ServiceChange"},
	"crm/placement": {"Scheduling"},
	"crm/nodestate": {"Member", "FenceNotification", "NodeEntry", "ServiceEntry"},
	"lrm/action":    {"Command", "Outcome", "Finished"},
}

// ban forbids imports, both direct and through other packages of the module.
type ban struct {
	from   []pattern
	except []pattern // exceptions from "from"
	to     []pattern
	tests  bool // also applies to test files
	why    string
}

var commands = []pattern{"*/cmd/..."}

// onTheNode are the packages of the daemons that access the machine and the cluster.
var onTheNode = append([]pattern{"crm/pve", "crm/fenceagent", "crm/program", "lrm/pve", "lrm/pve/selfcheck", "lrm/storage", "lrm/worker"}, commands...)

var testKits = []pattern{
	"testbed/kit/await", "testbed/kit/golden", "testbed/kit/fake", "lrm/internal/lrmtest", "testbed/kit/released", "testbed/kit/sample", "testbed/kit/systemdtest",
	"testbed/kit/stallfs", "hactl/whatif/whatiftest", "crm/internal/truthtable", "testbed/contract", "testbed/nodes", "etcd/internal/etcdtest",
	"testbed/e2e/bed", "internal/safety/safetytest",
}

// deciding are the packages in which the master decides.
var deciding = []pattern{"crm/decide", "crm/fence", "crm/nodestate", "crm/placement", "crm/internal/capacity", "internal/safety"}

var bans = []ban{
	{
		from: deciding,
		to: []pattern{
			"os/...", "net/...", "syscall/...", "log/...", "crypto/rand", "math/rand/...", "*.*/...",
			"crm", "crm/gather", "crm/pve", "crm/fenceagent", "node/...", "pmxcfsio/...",
			"internal/store", "internal/lease",
			"internal/clock", "internal/daemon", "internal/journal", "internal/ownfile", "internal/process", "internal/sdnotify",
		},
		why: "a decision is a function of its inputs, so that the daemon, a prediction and a replay come to the same",
	},
	{
		from: []pattern{"crm/...", "lrm/...", "observer/compare"}, except: onTheNode,
		to:  []pattern{"pmxcfsio/...", "watchdogmux/..."},
		why: "the daemons see the cluster file system and the watchdog through the environment they declare, so that the simulator runs the same code",
	},
	{
		from: []pattern{"crm/...", "lrm/...", "observer/compare"}, except: append([]pattern{"lrm/agent", "lrm/probe", "lrm/quiesce", "lrm/remains", "lrm/internal/qmp", "lrm/internal/systemd"}, onTheNode...),
		to:  []pattern{"os/...", "net/...", "syscall/...", "golang.org/x/sys/..."},
		why: "the daemons touch the machine through the environment they declare, so that a run can be replayed; the guests themselves are the agent's, under injected roots",
	},
	{
		from: []pattern{"internal/ha"}, to: []pattern{"os/...", "net/...", "syscall/...", "*.*/..."},
		why: "the vocabulary is values and text: the standard library without the machine is enough",
	},
	{
		from: []pattern{"simulator/internal/needs"}, to: []pattern{"crm/...", "cfgparse/..."},
		why: "a stand-in shares nothing with the code that it judges",
	},
	{
		from: []pattern{"hactl/cmdline"}, to: []pattern{"internal/ha", "cfgparse/*", "crm/...", "lrm/...", "pmxcfsio/..."},
		why: "the kit is for any command: what a command does and says is in hactl",
	},
	{
		from: []pattern{"..."}, except: testKits,
		to:  append([]pattern{"testing/..."}, testKits...),
		why: "test kits are linked by tests and never by a command",
	},
	{
		from: []pattern{"..."}, except: []pattern{"hactl/exposition", "hactl/cmd/pve-ha-exposition"},
		to:  []pattern{"hactl/exposition"},
		why: "the library of Prometheus slows down the start of a program and enlarges it: no daemon links it, nor ha-manager, which each start of a guest runs",
	},
	{
		from: []pattern{"..."}, except: []pattern{"compat/...", "testbed/..."},
		to:  []pattern{referenceDir + "/..."},
		why: "the reference can run a guest twice: no program for a node links it, nor the simulator",
	},
	{
		from: []pattern{"observer/..."},
		to:   []pattern{"lrm/...", "crm/program", "node/launch", "watchdogmux", "watchdogmux/watchdog"},
		why:  "the observer links nothing that runs a master, opens the socket of a guest or the device of the watchdog, or starts a unit",
	},
	{
		from: []pattern{"..."}, to: commands, tests: true,
		why: "a command is the end of the line: what others need of it belongs in its owner's package",
	},
	{
		from: []pattern{"..."}, to: []pattern{"C", "runtime/cgo"}, tests: true,
		why: "the binaries are static: they run on every node whatever its C library",
	},
}

// installed are the programs installed on every node. testdata/programs.golden lists
// the packages that each of them links, so that a new one is visible in review.
var installed = []string{
	"crm/cmd/pve-ha-crm", "hactl/cmd/ha-manager", "hactl/cmd/pve-ha-exposition", "lrm/cmd/pve-ha-lrm",
	"observer/cmd/pve-ha-observer", "packaging/cmd/pve-ha-switch", "watchdogmux/cmd/watchdog-mux",
}

// inRealTime are the packages whose tests check deadlines on real nodes. They also
// measure how late the machine is.
var inRealTime = []pattern{"testbed/e2e/...", "packaging", "etcd/e2e", "web/e2e"}
