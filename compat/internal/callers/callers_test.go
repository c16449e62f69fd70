package callers

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// found returns the calls in an invented file of qemu-server, those that are new with a plus.
func found(t *testing.T, text string) (lines []string) {
	t.Helper()
	calls, err := Find("qemu-server", fstest.MapFS{qemuAPI: {Data: []byte(text)}})
	require.NoError(t, err)
	for _, c := range calls {
		lines = append(lines, map[bool]string{false: "+"}[c.Known()]+strings.Join(c.Args, " "))
	}
	return lines
}

func method(name, code string) string {
	return "__PACKAGE__->register_method({\n    name => '" + name + "',\n    code => sub {\n" + code + "\n    },\n});\n"
}

func TestCallersNewArguments(t *testing.T) {
	// qemu-server of Proxmox VE 9.3 makes the options of a migration from the keys of a hash.
	const loop = `my $argv = ['ha-manager', 'migrate', "vm:$id", $to];
		for my $key (sort keys $handed_on->%*) { push($argv->@*, "--$key", $param->{$key}); }`
	for name, test := range map[string]struct {
		text string
		want []string
	}{
		"as it was": {method("vm_stop", `run(['ha-manager', 'crm-command', 'stop', "vm:$id", '0']);`), []string{"crm-command stop vm:* 0"}},
		"on several lines": {
			method("vm_stop", "run(\n[\n'ha-manager', # why\n'crm-command', 'stop',\n\"vm:${id}\", '0',\n],\nquiet => 1);"), []string{"crm-command stop vm:* 0"},
		},
		"another place": {method("vm_reset", `run(['ha-manager', 'set', "vm:$id", '--state', 'started']);`), []string{"+set vm:* --state started"}},
		"behind a known place": {
			method("vm_start", "1;") + `sub wake { run(['ha-manager', 'set', "vm:$id", '--state', 'started']) }`, []string{"+set vm:* --state started"},
		},
		"a subcommand": {method("vm_stop", `run(["/usr/sbin/ha-manager", 'crm-command', 'halt', "vm:$id", '0']);`), []string{"+crm-command halt vm:* 0"}},
		"an option":    {method("vm_start", `run(['ha-manager', 'set', "vm:$id", '--state', 'started', '--now']);`), []string{"+set vm:* --state started --now"}},
		"a value in a variable": {
			method("create_vm", `my $sid = "vm:$id"; my $wish = $a || $b ? 'started' : 'paused'; run(['ha-manager', 'add', $sid, '--state', $wish]);`),
			[]string{"add vm:* --state started", "+add vm:* --state paused"},
		},
		"a value of a parameter": {
			method("vm_start", `wish => { type => 'string', enum => ['started', 'warm'] }; my $w = $param->{wish};
				run(['ha-manager', 'set', "vm:$id", '--state', $w]);`),
			[]string{"set vm:* --state started", "+set vm:* --state warm"},
		},
		"a key of the hash": {
			"my $handed_on = {\n 'with-conntrack-state' => 1,\n bwlimit => { min => 0, max => 9 },\n};\n" + method("migrate_vm", loop),
			[]string{"migrate vm:* *", "migrate vm:* * --with-conntrack-state *", "+migrate vm:* * --bwlimit *"},
		},
		"a hash from elsewhere": {method("migrate_vm", loop), []string{"migrate vm:* *", "+migrate vm:* * --* *"}},
		"a pushed option": {
			method("migrate_vm", `my @argv = ('ha-manager', 'migrate', "vm:$id", $to); push @argv, '--fast' if $hurry; my @argv = ('ls'); push @argv, '-l';`),
			[]string{"migrate vm:* *", "+migrate vm:* * --fast"},
		},
		"a list of arguments": {method("migrate_vm", `run(['ha-manager', 'migrate', "vm:$id", @rest]);`), []string{"+migrate vm:* ..."}},
		"any command":         {method("migrate_vm", `run(['ha-manager', $verb, "vm:$id", $to]);`), []string{"+* vm:* *"}},
		"strings": {
			method("vm_start", "run(\"ha-manager set vm:$conf->{id} --state started\"); `ha-manager config | wc`; run([qw(ha-manager rules list)]);"),
			[]string{"set vm:* --state started", "+config", "+rules list"},
		},
		"no calls": {"# ha-manager does this\nmy $x = 1; # and ha-manager that\nneeds('pve-ha-manager', 'ha-manager-docs');\n", nil},
		"cut off":  {`run(['ha-manager', 'set', "vm`, []string{"+set"}},
	} {
		require.Equal(t, test.want, found(t, test.text), name)
	}
}

func TestFilesThatAreSearched(t *testing.T) {
	call := &fstest.MapFile{Data: []byte("#!/bin/sh\n\n# note\nha-manager status\n")}
	calls, err := Find("pve-manager", fstest.MapFS{
		"debian/postinst": call, "debian/changelog": call, "src/test/a.pl": call, ".git/x": call, "a.png": {Data: append([]byte{0}, call.Data...)},
	})
	require.NoError(t, err)
	require.Equal(t, []Call{{Place{"pve-manager", "debian/postinst", ""}, 4, []string{"status"}}}, calls)
}

func TestFormsStandForEveryCombination(t *testing.T) {
	require.Equal(t, [][]string{{"a"}, {"a", "-x", "0"}, {"a", "-x", "1"}, {"b"}, {"b", "-x", "0"}, {"b", "-x", "1"}}, Caller{Form: "{a,b} [-x {0,1}]"}.Calls())
}
