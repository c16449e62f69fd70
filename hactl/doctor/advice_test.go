package doctor

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/replication"
)

// adviceAction is what an administrator does to follow advice with these words. It gets the finding, and
// the repair of its test case for an advice that leaves the right value to the reader.
type adviceAction struct {
	words string
	do    func(w *world, f Finding, cure func(*world))
}

func does(step func(*world)) func(*world, Finding, func(*world)) {
	return func(w *world, _ Finding, _ func(*world)) { step(w) }
}

func corrects(w *world, _ Finding, cure func(*world)) { cure(w) }

// removesLine takes out the line that the finding names.
func removesLine(w *world, f Finding, _ func(*world)) {
	name := strings.TrimPrefix(f.File, "/etc/pve/")
	require.Positive(w.t, f.Line, f.Text)
	w.files[name] = strings.Join(slices.Delete(strings.SplitAfter(w.files[name], "\n"), f.Line-1, f.Line), "")
}

// repairs stands for the repair to which a journal or a status leads: the daemons run again, and write.
func repairs(w *world) {
	sound := healthy(w.t)
	w.manager, w.lrms, w.units, w.quorate, w.fails = sound.manager, sound.lrms, sound.units, true, sound.fails
	w.output["corosync-cfgtool"] = sound.output["corosync-cfgtool"]
	delete(w.files, store.ManagerStatusFile)
	delete(w.files, store.LRMStatusFile("node2"))
}

// upgrades gives all nodes this release, and restarts their daemons.
func upgrades(w *world) {
	sound := healthy(w.t)
	w.manager, w.lrms, w.release, w.output = sound.manager, sound.lrms, sound.release, sound.output
	listsGuests(w)
	w.runs(crmDaemon, Programs+crmDaemon)
	w.runs(lrmDaemon, Programs+lrmDaemon)
}

func reboots(w *world) {
	w.runs(muxDaemon, Programs+muxDaemon)
	w.armed.Driver, w.armed.NoPromise = "IPMI", ""
}

// addsVotes brings back the nodes, and gives one or two nodes what they lack.
func addsVotes(w *world) {
	offline()(w)
	if len(w.online) == 2 {
		w.qdevice(2, "ffsplit")
	} else if len(w.online) < 5 {
		w.nodes(len(w.online)+2, "")
	}
}

// adviceActions are tried in this order.
var adviceActions = []adviceAction{
	{"corosync-cfgtool -k.*reboot it", does(both(noStoreFault, repairs))},
	{"cluster reboot --resume|node return NODE --forget", corrects},
	{"stack trace|then run 'systemctl restart pve-ha-lrm", does(noDefects)},
	{"Remove that parameter|doctor --local' there|If this lasts", corrects},
	{"watchdog profile|restart pve-ha-lrm pve-ha-crm", corrects},
	{"systemctl reload pvedaemon", does(reloadWeb)},
	{"(?i)install (a release of )?pve-ha-go-web", does(installWeb)},
	{"find /etc/pve/priv/lock/domain-ha", does(func(w *world) { w.locked, w.manager.Timestamp = 0, now })},
	{"replace the rule with a spread policy", does(both(file(store.RulesFile, ""), policies("spread: apart\n\tall"), state(ha.Started)))},
	{"more members than nodes", does(spreadsOut)},
	{"Repair the network", does(rejoins)},
	{"--on-isolation stop", does(options("on-isolation: stop"))},
	{"WATCHDOG_CLIENT_TIMEOUT=41", does(clientTimeout(41))},
	{"different switches", corrects},
	{"Bring it back", does(offline())},
	{"Bring the offline nodes back", does(offline())},
	{"add a node or a QDevice|needs three nodes", does(addsVotes)},
	{"fence confirm", does(func(w *world) { w.manager.Proofs.Waiting = nil })},
	{"kill that process", does(func(w *world) { delete(w.lrms["node3"].Guests, "vm:102") })},
	{"node-maintenance disable|Wait until that is over", does(func(w *world) { w.lrms["node2"].Mode = ha.ModeActive })},
	{"arm-ha", does(func(w *world) { w.manager.Disarm = nil })},
	{"qm unlock|raise max_workers|The wait ends with the timeout", does(func(w *world) { w.lrms["node2"].Waits = nil })},
	{"its state to 'disabled'", does(state(ha.Started))},
	{"corosync-qdevice", does(func(w *world) { w.qdevice(len(w.online), "ffsplit") })},
	{"pvecm qdevice remove", does(nodes(3, ""))},
	{"Remove 'start-alone'|remove 'delay'", does(options(""))},
	{"A QDevice breaks", does(func(w *world) { w.qdevice(len(w.online), "ffsplit") })},
	{"ring1_addr|corosync-cmapctl", does(nodes(3, ""))},
	{"Lower 'token'", does(token(3000))},
	{"'ha-manager remove'", does(file(store.ResourcesFile, "vm: 101\n\nvm: 103\n"))},
	{"disable one of the rules", does(func(w *world) { w.files[store.RulesFile] += "\tdisable\n" })},
	{"Remove the line", removesLine},
	{"Register the tag", does(datacenter("registered-tags: prod"))},
	{"qm resume", does(qemuState("running"))},
	{"Change where its volumes are", does(following("rbd"))},
	{"Check the cable|Repair the link", does(repairs)},
	{"Restore the connection to the storage|pvesm status|enlarge the storage", does(both(repairs, nas("nfs", 0, "1")))},
	{"On node2, see 'pvesr", does(replicatedByNode2(ha.Replica{LastSync: now}))},
	{"pvesr schedule-now", does(synced(0))},
	{"Restore the file", does(restoreImage)},
	{"Correct a typing error", corrects},
	{"doctor' there too", does(func(w *world) {
		w.node = "node2"
		w.write(replication.StateFile, `{"102":{"local/node3":{"last_sync":1795296500}}}`)
	})},
	{"pve-ha-member' there|Start that machine|df /var/lib/pve-ha-etcd", does(nodes(3, ""))},
	{"Restart the unit", does(func(w *world) { w.deleted = nil })},
	{"Set the list again", does(func(w *world) { policies("retry: again\n\tservices vm:101@" + mark)(w) })},
	{"give the command again", does(file(store.CommandsFile, ""))},
	{"(?i)upgrade|pve-ha-switch go", does(upgrades)},
	{"WATCHDOG_MODULE|next boot changes|something else loads it|watchdog status'$", does(reboots)},
	{"watchdog status' there", does(repairs)},
	{"systemctl (start|enable|status)|journalctl|pvecm status|chronyc|corosync-cfgtool|Remove the cause|fence status' shows how far|explain vm", does(repairs)},
	{"acknowledge the boot", acknowledgesBoots},
	{"This warning ends after a day$", does(stalledAgo(25))},
	{"This note ends after a week", corrects},
	{"need no HA", does(share(50))},
	{"comments that you do not need", does(resource(""))},
	{"du -xh /var", does(func(w *world) { w.fillDisk(8 << 30) })},
	{"free some space", does(func(w *world) { w.runFree = 1 << 30 })},
	{"on a node that has it", does(func(w *world) { require.NoError(w.t, os.MkdirAll(w.root+"/run/systemd/system", 0o755)) })},
	{"Correct|Take one of them out|Set its start order|'ha=static'|Raise one|--mode hardware|They apply from|fence test|fence drill|fence device clear|shows how each node", corrects},
}

// The losses of this world are made up, and no advice changes them. Package hactl follows theirs on real files.
func aboutLosses(w *world) bool { return w.problems != nil }

func TestAdviceRemovesFinding(t *testing.T) {
	used := map[string]bool{}
	for _, s := range checkCases {
		w := healthy(t)
		s.harm(w)
		if aboutLosses(w) {
			continue
		}
		before := w.report().Findings
		all := w.facts().Run(Doctor | Lint | Switch)
		f := all[slices.IndexFunc(all, func(f Finding) bool { return f.Check == s.check })]
		if f.Advice == "" {
			continue
		}
		i := slices.IndexFunc(adviceActions, func(d adviceAction) bool { return regexp.MustCompile(d.words).MatchString(f.Advice) })
		require.GreaterOrEqual(t, i, 0, "%s: no test follows %q", s.check, f.Advice)
		adviceActions[i].do(w, f, s.cure)
		used[adviceActions[i].words] = true

		stands := func(left Finding) bool { return left.Check == s.check && left.Accepted == "" }
		require.False(t, slices.ContainsFunc(w.facts().Run(Doctor|Lint|Switch), stands), "%s: %s", s.check, f.Advice)
		for _, left := range w.report().Findings {
			known := slices.ContainsFunc(before, func(b Finding) bool { return b.Check == left.Check })
			require.True(t, known || left.Severity == Note, "%s: %q leads to %s: %s", s.check, f.Advice, left.Check, left.Text)
		}
	}
	for _, d := range adviceActions {
		require.True(t, used[d.words], "no advice says %q", d.words)
	}
}
