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
var onTheNode = append([]pattern{"crm/pve", "crm/fenceagent", "crm/program", "lrm/pve", "lrm/storage", "lrm/worker"}, commands...)

var testKits = []pattern{
	"testbed/kit/await", "testbed/kit/golden", "testbed/kit/fake", "lrm/internal/lrmtest", "testbed/kit/released", "testbed/kit/sample", "testbed/kit/systemdtest",
	"testbed/kit/stallfs", "hactl/whatif/whatiftest", "crm/internal/truthtable", "testbed/contract", "testbed/nodes", "etcd/internal/etcdtest",
	"testbed/e2e/bed",
}

// deciding are the packages in which the master decides.
var deciding = []pattern{"crm/decide", "crm/fence", "crm/nodestate", "crm/placement", "crm/internal/capacity"}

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

// home lists the packages that may import a third-party module. Test files may import
// all modules in testdata/modules.golden.
type home struct {
	module   string
	packages []pattern
	why      string
}

var homes = []home{
	{
		module: "go.etcd.io/etcd", packages: []pattern{"etcd/..."},
		why: "the programs for Proxmox VE link none of it",
	},
	{
		module: "go.uber.org/zap", packages: []pattern{"etcd/..."},
		why: "etcd logs with it",
	},
	{
		module: "google.golang.org/grpc", packages: []pattern{"etcd/internal/member", "etcd/internal/etcdstore"},
		why: "a member ends the connections of its clients, a command tells why it has none, and both sides set the flow control",
	},
	{
		module: "golang.org/x/sys", packages: []pattern{
			"etcd/internal/member",
			"watchdogmux", "watchdogmux/watchdog", "pmxcfsio/...", "internal/clock", "internal/daemon", "internal/journal", "node/linkwatch",
			"internal/process", "internal/sdnotify", "crm/fenceagent", "lrm/agent", "lrm/quiesce", "lrm/remains", "lrm/worker", "testbed/cfsemu/...", "testbed/e2e/...", "testbed/nodes",
		},
		why: "system calls stay behind the packages named for what they do",
	},
	{
		module: "golang.org/x/term", packages: []pattern{"simulator/demo", "compat/cmd/*", "hactl"},
		why: "only what draws on a terminal asks about it",
	},
	{
		module: "github.com/godbus/dbus/v5", packages: []pattern{"lrm/internal/systemd", "etcd/internal/unit", "testbed/kit/systemdtest"},
		why: "only systemd is called over D-Bus",
	},
	{
		module: "github.com/fsnotify/fsnotify", packages: []pattern{"pmxcfsio", "lrm/agent"},
		why: "a changed file is news of the cluster file system or of a guest's control group",
	},
	{
		module: "github.com/mdlayher/netlink", packages: []pattern{"node/linkwatch", "lrm/remains"},
		why: "kernel events are read where a link goes down, and sockets are destroyed where a stop is verified",
	},
	{
		module: "github.com/vishvananda/netlink", packages: []pattern{"etcd/internal/address"},
		why: "only floating addresses change the network",
	},
	{
		module: "github.com/mdlayher/arp", packages: []pattern{"etcd/internal/address"},
		why: "it announces an IPv4 address",
	},
	{
		module: "github.com/mdlayher/packet", packages: []pattern{"etcd/internal/address"},
		why: "it sends ARP probes from an interface without an address",
	},
	{
		module: "github.com/mdlayher/ndp", packages: []pattern{"etcd/internal/address"},
		why: "it announces an IPv6 address",
	},
	{
		module: "github.com/hanwen/go-fuse/v2", packages: []pattern{"testbed/cfsemu/...", "testbed/kit/stallfs"},
		why: "only the emulated pmxcfs and the stalled storage of tests serve a file system",
	},
	{
		module: "github.com/prometheus/common", packages: []pattern{"hactl/exposition"},
		why: "the text formats of metrics",
	},
	{
		module: "github.com/prometheus/client_model", packages: []pattern{"hactl/exposition"},
		why: "the types that these formats are written from",
	},
	{
		module: "github.com/yuin/goldmark", packages: []pattern{"web/manual"},
		why: "the manual is converted to HTML when the package is built",
	},
	{
		module: "github.com/rogpeppe/go-internal", packages: []pattern{"testbed/kit/corpus"},
		why: "the archive format and the diff of recorded cases",
	},
	{
		module: "github.com/stretchr/testify", packages: testKits,
		why: "assertions are for tests and test kits",
	},
}

// inRealTime are the packages whose tests check deadlines on real nodes. They also
// measure how late the machine is.
var inRealTime = []pattern{"testbed/e2e/...", "packaging", "etcd/e2e", "web/e2e"}
