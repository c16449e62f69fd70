// Package wording turns what the programs say on Proxmox VE into what they say on etcd.
//
// The texts in the source are those for Proxmox VE, where many are interface. One table rewords them where they
// leave a program: in its help, its journal, and what it prints for people. Output for programs is never touched,
// nor is what users have written: text in single quotes, and names that only contain a word of the table.
package wording

import (
	"io"
	"regexp"
	"strings"
	"sync"
)

var onEtcd bool

// UseEtcd turns the table on. A program calls it before it starts any goroutine.
func UseEtcd() { onEtcd = true }

// phrases are pairs, and come first. An earlier one wins over a later one that begins at the same place.
var phrases = []string{
	// Advice.
	"-u pve-cluster", "-u pve-ha-member -u pve-ha-node",
	"pvecm status", "pve-ha-etcd status",
	"add a node or a QDevice", "add a node or a witness",
	"three nodes, or two and a QDevice", "three nodes, or two and a witness",
	"A QDevice decides such a tie", "A witness decides such a tie",
	" A QDevice is taken to answer.", "",
	"upgrade pve-ha-go-etcd", "upgrade pve-ha-go-etcd",
	"upgrade pve-ha-go", "upgrade pve-ha-go-etcd",
	"Run 'pve-ha-switch go', which restarts it", "Restart it with systemctl",
	"'pve-ha-switch go' switches a node", "Upgrade pve-ha-go-etcd there",
	"Lower 'token' or 'token_coefficient' in corosync.conf", "Raise WATCHDOG_CLIENT_TIMEOUT there",
	"Raise it, or shorten the token timeout of corosync", "Raise it",
	"Shorten the token timeout of corosync", "Raise WATCHDOG_CLIENT_TIMEOUT",
	"[GUEST|NODE]", "[SID|NODE]",
	"destroy\nits disks", "destroy\nits data",
	"destroy their disks", "destroy their data",
	"check the disks of the guest", "check the data of the service",

	// The store.
	"by corosync.conf, writes", "on etcd, writes",
	"corosync.conf", "the description of the cluster",
	"/etc/pve/", "",
	" on /etc/pve", "",
	"without quorum or pmxcfs", "without quorum",
	" for theirs over ssh", " for theirs",
	"the cluster file system", "etcd",
	"cluster file system update", "reading from etcd has",
	"cfs-lock ", "lock ",
	"cfs lock ", "lock ",

	// The other stack.
	"What the Perl command does not have. It is", "These commands are",
	" (not in the Perl command)", "",
	"In addition to the Perl command:", "Also:",
	"the Perl stack, or an older release of ours", "an older release",
	"the Perl stack or an older pve-ha-go", "an older release",
	"the Perl stack, or a release without history", "a release without history",
	", or one with the Perl stack", "",
	"that of the Perl stack or of an earlier", "that of an earlier",
	", as in the Perl stack", "",

	// Services.
	"(example: vm:100 / ct:100). For virtual machines and containers, you can simply use the VM or CT id as a shortcut (example: 100).",
	"(example: unit:web.service for a unit of systemd, ip:192.0.2.10/24 for an address).",
	"(example: vm:100,ct:101)", "(example: unit:db.service,unit:web.service)",
	", bound to the guests that have these IDs now (example: vm:100,101)", " (example: unit:db.service,unit:web.service)",
	"such as vm:100", "such as unit:web.service",
	" The number of a guest will do.", "",
	" The web server can read it, so it is no place for a password.", "",
	"Take the conntrack entries of a running VM along. Not for containers.", "It has no effect on etcd.",
	"Migrate even if the target cannot parse the configuration of the guest.", "It has no effect on etcd.",
	"when its guest agent answers", "when its agent answers",
	"unable to detect SID from VMID - VM/CT ", "a resource begins with its type, as unit:web.service does: ",
	"no guest or resource", "no resource",
	"Proxmox VE HA", "HA",
}

var rephrase = sync.OnceValue(func() *strings.Replacer { return strings.NewReplacer(phrases...) })

// words are replaced where they stand alone.
var words = map[string]string{
	"guest": "service", "guests": "services", "Guest": "Service", "Guests": "Services", "GUESTS": "SERVICES",
	"VM": "service", "VMs": "services", "corosync": "etcd", "pmxcfs": "etcd",
}

// piece is a text in single quotes, or a run of the characters that names of units, nodes, files and checks have.
var piece = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\B'[^'\n]*'\B|[\pL\pN_@/\\=-]+(?:[.:][\pL\pN_@/\\=-]+)*`)
})

// Text returns a text for people in the words of this system.
func Text(text string) string {
	if !onEtcd {
		return text
	}
	return piece().ReplaceAllStringFunc(rephrase().Replace(text), func(word string) string {
		if other, found := words[word]; found {
			return other
		}
		return word
	})
}

// examples are the services that manual pages name.
var examples = strings.NewReplacer(" --ready agent", "", " only when the guest agent of their database answers", " after their database",
	"vm:100", "unit:db.service", "vm:101", "unit:web.service", "vm:102", "unit:shop.service")

// Example is [Text] for an example, in which no user has written anything.
func Example(text string) string {
	if !onEtcd {
		return text
	}
	return Text(examples.Replace(text))
}

// Writer returns a writer that rewords each write.
func Writer(to io.Writer) io.Writer {
	if !onEtcd {
		return to
	}
	return writer{to}
}

type writer struct{ to io.Writer }

func (w writer) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.to, Text(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}
