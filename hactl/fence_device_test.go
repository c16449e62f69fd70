package hactl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/testbed/kit/golden"
)

const (
	// addBMCs is the usual case: one BMC for each node.
	addBMCs = "fence device add ipmi fence_bmc lanplus username=fence password=- node=node1 ip=192.0.2.11 node=node2 ip=192.0.2.12"

	storedPassword = "priv/ha-fence/ipmi.1.password"
)

// deviceLab returns a cluster with two agents, and without devices.
func deviceLab(t *testing.T) *Memory {
	t.Helper()
	m := lab()
	for _, dir := range []string{"testdata/agents", "../crm/fenceagent/testdata"} {
		path, err := filepath.Abs(dir)
		require.NoError(t, err)
		m.AgentDirs = append(m.AgentDirs, path)
	}
	return m
}

// pipe makes a call with a text on standard input.
func (m *Memory) pipe(input, call string) answer {
	return m.callIn(context.Background(), Stdio{In: strings.NewReader(input)}, strings.Fields(call)...)
}

func (m *Memory) mustPipe(t *testing.T, input, call string) answer {
	t.Helper()
	a := m.pipe(input, call)
	require.Zero(t, a.exit, "%s: %s", call, a.stderr)
	return a
}

func (m *Memory) devices(t *testing.T) (listing fenceconfig.Listing) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(m.must(t, "fence device list --json").stdout), &listing))
	return listing
}

func TestFenceConfigurationSession(t *testing.T) {
	m := deviceLab(t)
	var session strings.Builder
	for _, call := range []string{
		"fence agent list",
		"fence agent show fence_bmc",
		"fence options set --mode hardware",
		"fence device test ipmi --agent fence_bmc password=- node=node1 ip=192.0.2.99 node=node2 ip=192.0.2.12 node=node3 ip=192.0.2.13 password=-",
		addBMCs + " --dry-run",
		addBMCs,
		"fence device list",
		"fence options set --mode hardware --timeout 1m",
		"fence device connect ipmi node3 ip=192.0.2.13 hexadecimal_kg=- --json",
		"fence device add pdu:1 fence_test ip=192.0.2.21 node=node1 plug=1",
		"fence device add pdu:2 fence_test ip=192.0.2.22",
		"fence device connect pdu:2 node1 plug=1",
		"fence device list",
		"fence device remove pdu:2",
		"fence device disconnect ipmi node3",
		"fence options set --on-isolation stop --delay 5",
		"fence options show",
	} {
		input := "s3cret\nwr0ng\n"
		if strings.Contains(call, "hexadecimal_kg") {
			input = "c0ffee\n"
		}
		a := m.pipe(input, call)
		fmt.Fprintf(&session, "$ ha-manager %s\n%s%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
	}
	for _, file := range []string{store.FenceFile, store.FenceOptionsFile, store.DatacenterFile} {
		fmt.Fprintf(&session, "$ cat %s\n%s\n", file, m.Files[file])
	}
	require.NotRegexp(t, "s3cret|wr0ng|c0ffee", session.String())
	golden.Golden(t, "testdata/fence-configuration.txt", []byte(session.String()))
}

func TestFenceDeviceChangeIsRefused(t *testing.T) {
	for call, want := range map[string]string{
		"add ipmi fence_bmc":                             "device: device 'ipmi' already exists",
		"add ipmi:1 fence_bmc":                           "device: device 'ipmi:1' already exists",
		"add my-bmc fence_bmc":                           "device: the Perl stack cannot read a name with a hyphen",
		"add password=s3cret fence_bmc":                  "device: invalid format",
		"add b password=s3cret":                          "agent: invalid format",
		"add b ../../bin/sh":                             "agent: invalid format",
		"add b fence_none":                               "agent: fence_none is not installed",
		"add b fence_bmc node=node3":                     "ip-of-node3: fence_bmc needs this parameter",
		"add b fence_test node=node3 plug=1":             "ip: fence_test needs this parameter",
		"add b fence_bmc node=node3 ip=192.0.2.11":       "ip-of-node3: 'node3' has the same BMC or outlet as 'node1'",
		"set ipmi password=s3cret":                       "password: all users can read the arguments",
		"set ipmi p=s3cret":                              "password: all users can read the arguments",
		"set ipmi node=node1 passwd=s3cret":              "password-of-node1: all users can read the arguments",
		"set ipmi username=http://me:s3cret@proxy":       "username: all users can read the arguments",
		"set ipmi --password s3cret":                     "Unknown option: password",
		"set ipmi password s3cret":                       "arguments: a word without '=' is not a known flag",
		"set ipmi pasword=s3cret":                        `arguments: unknown parameter "pasword"`,
		"set ipmi pasword=":                              `arguments: unknown parameter "pasword"`,
		"set ipmi password=-":                            "no value was given for password",
		"set ipmi ipport=many":                           "ipport: must be a whole number",
		"set ipmi power_wait=-1":                         "power_wait: must be a number of seconds",
		"set ipmi lanplus=maybe":                         "lanplus: must be 1 or 0",
		"set ipmi privlvl=god":                           "privlvl: must be one of: operator, administrator",
		"set ipmi verbose":                               "verbose: it is never passed on",
		"set ipmi action=reboot":                         "action: the master chooses the action",
		"set ipmi username=a\x1bb":                       "username: the value has a control character",
		"set ipmi username=\xff":                         "username: the value is not UTF-8",
		"set ipmi node=node1 ip=":                        "ip-of-node1: fence_bmc needs this parameter",
		"set ipmi node=node1 plug=3":                     "fence_bmc ignores 'plug'",
		"set ipmi lanplus=0 --digest 123":                "detected modified configuration",
		"set none lanplus":                               "there is no fence device 'none'",
		"connect ipmi node9 ip=192.0.2.19":               `node: no such cluster node "node9"`,
		"disconnect ipmi node3":                          "node 'node3' is not connected to device 'ipmi'",
		"remove ipmi:2":                                  "there is no fence device 'ipmi:2'",
		"test ipmi node=node1 password=s3cret":           "password-of-node1: all users can read the arguments",
		"set ipmi username=other node=node2 ipport=many": "ipport-of-node2: must be a whole number",
	} {
		t.Run(call, func(t *testing.T) {
			m := deviceLab(t)
			m.mustPipe(t, "s3cret\n", addBMCs)
			before := maps.Clone(m.Files)
			a := m.pipe("", "fence device "+call)
			require.Equal(t, cli.ExitFailed, a.exit)
			require.Contains(t, a.stderr, want)
			require.NotContains(t, a.stdout+a.stderr, "s3cret")
			require.Equal(t, before, m.Files)
		})
	}
	t.Run("without quorum", func(t *testing.T) {
		m := deviceLab(t)
		m.HasQuorum = false
		require.Contains(t, m.pipe("s3cret\n", addBMCs).stderr, "no quorum")
	})
}

func TestFenceDeviceChangeKeepsTheRestOfTheFile(t *testing.T) {
	const text = "\ufeff# rack 1\n" +
		"device  ipmi\tfence_bmc  -P l='the user'   passwd=\"it's old\"  # all BMCs\n" +
		"\n" +
		"  connect ipmi node=node1 a=192.0.2.11 # upper\n" +
		"connect ipmi node=node2 ipaddr=192.0.2.12\n" +
		"fence_all password='unclosed\n" +
		"# the end"
	sound := strings.Replace(text, "-P", "P", 1)
	for call, change := range map[string][2]string{
		"set ipmi username=fence":          {"l='the user'", "username=fence"},
		"set ipmi ipport=624":              {`old"  #`, `old" ipport=624  #`},
		"set ipmi lanplus=":                {"  P l=", " l="},
		"set ipmi node=node1 ip=192.0.2.1": {"a=192.0.2.11", "ip=192.0.2.1"},
		"connect ipmi node3 ip=192.0.2.13": {"192.0.2.12\n", "192.0.2.12\nconnect ipmi node=node3 ip=192.0.2.13\n"},
		"disconnect ipmi node1":            {"  connect ipmi node=node1 a=192.0.2.11 # upper", "# upper"},
		"disconnect ipmi node2":            {"connect ipmi node=node2 ipaddr=192.0.2.12\n", ""},
		"add pdu fence_test":               {"# the end", "# the end\ndevice pdu fence_test action=off\n"},
		"set ipmi":                         {"", ""},
	} {
		for name, end := range map[string]string{"LF": "\n", "CRLF": "\r\n"} {
			t.Run(call+" with "+name, func(t *testing.T) {
				m := deviceLab(t)
				m.Files[store.FenceFile] = strings.ReplaceAll(sound, "\n", end)
				a := m.must(t, "fence device "+call)
				want := strings.Replace(sound, change[0], change[1], 1)
				require.Equal(t, strings.ReplaceAll(want, "\n", end), m.Files[store.FenceFile])
				require.Regexp(t, `fence.cfg:\d: no device is used: a quote is not closed`, a.stderr)
			})
		}
	}
	t.Run("a removal leaves comments and unknown lines", func(t *testing.T) {
		m := deviceLab(t)
		m.Files[store.FenceFile] = text
		m.must(t, "fence device remove ipmi")
		require.Equal(t, "\ufeff# rack 1\n# all BMCs\n\n# upper\nfence_all password='unclosed\n# the end", m.Files[store.FenceFile])
	})
	t.Run("an unusable device is repaired step by step", func(t *testing.T) {
		m := deviceLab(t)
		m.Files[store.FenceFile] = "device ipmi fence_bmc usernme=a\nconnect ipmi node=node1 addr=1\nconnect ipmi node=gone ip=bmc2\n"
		require.Contains(t, m.must(t, "fence device set ipmi usernme=").stderr, "is unusable")
		require.Empty(t, m.must(t, "fence device set ipmi node=node1 addr= ip=bmc1 --disconnect gone").stderr)
		require.Equal(t, "device ipmi fence_bmc action=off\nconnect ipmi node=node1 ip=bmc1\n", m.Files[store.FenceFile])
	})
	for name, raw := range map[string]string{"UTF-16": "d\x00e\x00v\x00\n\x00", "old Mac line ends": "device a fence_bmc P\rconnect a node=node1 ip=bmc1\r"} {
		t.Run(name, func(t *testing.T) {
			m := deviceLab(t)
			m.Files[store.FenceFile] = raw
			require.Contains(t, m.pipe("", "fence device add b fence_bmc").stderr, "ha/fence.cfg cannot be changed: it has")
			require.Equal(t, raw, m.Files[store.FenceFile])
		})
	}
}

func TestFenceDeviceValuesAreReadBackByBothStacks(t *testing.T) {
	for _, value := range []string{"two words", "#1", "a #b", `it's`, `"quoted"`, `back\slash`, `end\`, `\'"`, "a=b", "$(id)", " padded ", "voilà", "“curly”", "0", "-"} {
		t.Run(value, func(t *testing.T) {
			m := deviceLab(t)
			m.mustPipe(t, "username="+value+"\r\nnode=node1\nip=bmc1\n", "fence device add ipmi fence_bmc --read-settings")
			raw := []byte(m.Files[store.FenceFile])
			strict, err := hacfg.ParseFenceStrictly("", raw)
			require.NoError(t, err)
			perl, problems, err := hacfg.ParseFence("", raw)
			require.NoError(t, err)
			require.Empty(t, problems)
			require.Empty(t, hacfg.FenceSlips(raw))
			require.Equal(t, []string{"username=" + value, "ip=bmc1"}, strict.Commands("node1", 0)[0].Args)
			require.Equal(t, strict.Levels("node1"), perl.Levels("node1"))
		})
	}
}

func TestFenceDevicePartKeepsTheOrderOfDevices(t *testing.T) {
	m := deviceLab(t)
	m.Files[store.FenceFile] = "device pdu fence_test ip=bmc1\ndevice ipmi fence_bmc P\nconnect pdu node=node1 plug=1\nconnect ipmi node=node1 ip=bmc9\n"
	m.must(t, "fence device add pdu:2 fence_test ip=bmc2 node=node1 plug=1")
	fence, err := hacfg.ParseFenceStrictly("", []byte(m.Files[store.FenceFile]))
	require.NoError(t, err)
	require.Equal(t, "pdu", fence.Levels("node1")[0].Device)
	require.Len(t, fence.Levels("node1")[0].Commands, 2)

	require.Contains(t, m.pipe("", "fence device set pdu ip=bmc3").stderr, "has several parts")
	m.must(t, "fence device remove pdu")
	require.Equal(t, "device ipmi fence_bmc P\nconnect ipmi node=node1 ip=bmc9\n", m.Files[store.FenceFile])
}

func TestFenceDeviceIsMovedToTheFront(t *testing.T) {
	const (
		ipmi = "# the BMCs\r\ndevice ipmi fence_bmc P\r\nconnect ipmi node=node1 ip=bmc9\r\n"
		pdu  = "# left\r\ndevice pdu:1 fence_test ip=bmc1\r\ndevice pdu:2 fence_test ip=bmc2 # right\r\nconnect pdu:2 node=node1 plug=1"
	)
	m := deviceLab(t)
	m.Files[store.FenceFile] = "\ufeff" + ipmi + "\r\n" + pdu
	m.must(t, "fence device set ipmi --first")
	require.Equal(t, "\ufeff"+ipmi+"\r\n"+pdu, m.Files[store.FenceFile])
	m.must(t, "fence device set pdu:2 --first")
	require.Equal(t, "\ufeff"+pdu+"\r\n"+ipmi+"\r\n", m.Files[store.FenceFile])
	require.Equal(t, "pdu:1", m.devices(t).Devices[0].Name)
}

// failingWrite cannot write one file.
type failingWrite struct {
	*Memory
	file string
}

func (f failingWrite) Write(ctx context.Context, name string, data []byte) error {
	if name == f.file {
		return errors.New("no space left on device")
	}
	return f.Memory.Write(ctx, name, data)
}

func TestFenceDevicePassword(t *testing.T) {
	added := func(t *testing.T) *Memory {
		t.Helper()
		m := deviceLab(t)
		m.mustPipe(t, "\ufeffs3cret\r\n", addBMCs)
		return m
	}
	t.Run("is stored where only root can read it", func(t *testing.T) {
		m := added(t)
		require.Equal(t, "s3cret\n", m.Files[storedPassword])
		require.Contains(t, m.Files[store.FenceFile], "password_script='cat /etc/pve/"+storedPassword+"'")
		require.NotContains(t, m.Files[store.FenceFile], "s3cret")
	})
	t.Run("is kept by an edit that leaves it out", func(t *testing.T) {
		m := added(t)
		m.must(t, "fence device set ipmi username=other password_script= --dry-run")
		m.must(t, "fence device set ipmi username=other")
		require.Equal(t, "s3cret\n", m.Files[storedPassword])
		require.Contains(t, m.devices(t).Devices[0].Settings, fenceconfig.Setting{Name: "password", Hidden: true})
	})
	for _, call := range []string{"set ipmi password=", "set ipmi password_script=/root/pw", "remove ipmi"} {
		t.Run("is deleted by "+call, func(t *testing.T) {
			m := added(t)
			m.must(t, "fence device "+call)
			require.NotContains(t, m.Files, storedPassword)
			require.NotContains(t, m.Files[store.FenceFile], "priv")
		})
	}
	t.Run("replaces one in any spelling", func(t *testing.T) {
		m := deviceLab(t)
		m.Files[store.FenceFile] = "device ipmi fence_bmc p=old passwd=old S='echo old' P\n"
		m.mustPipe(t, "s3cret", "fence device set ipmi password=-")
		require.Equal(t, "device ipmi fence_bmc password_script='cat /etc/pve/"+storedPassword+"' P\n", m.Files[store.FenceFile])
	})
	t.Run("of a copied line is not touched", func(t *testing.T) {
		m := added(t)
		m.Files[store.FenceFile] += "device copy fence_bmc password_script='cat /etc/pve/" + storedPassword + "'\n"
		m.mustPipe(t, "new\n", "fence device set ipmi password=-")
		m.must(t, "fence device remove ipmi")
		require.Equal(t, "s3cret\n", m.Files[storedPassword])
		require.NotContains(t, m.Files, storedPassword+".2")
	})
	t.Run("of a node is not overridden in silence", func(t *testing.T) {
		m := deviceLab(t)
		m.Files[store.FenceFile] = "device ipmi fence_bmc P\nconnect ipmi node=node1 ip=bmc1 password=own\n"
		require.Contains(t, m.pipe("s3cret\n", "fence device set ipmi password=-").stderr, "password-of-node1: the device's 'password_script' would override it")
		m.mustPipe(t, "s3cret\nown\n", "fence device set ipmi password=- node=node1 password=-")
		require.Equal(t, "own\n", m.Files["priv/ha-fence/ipmi.1@node1.password"])
	})
	t.Run("that ends with a space is refused", func(t *testing.T) {
		require.Contains(t, deviceLab(t).pipe("s3cret \n", addBMCs).stderr, "password: it ends with a space")
	})
	t.Run("is asked for at a terminal", func(t *testing.T) {
		m := deviceLab(t)
		var prompts []string
		hidden := func(_ context.Context, prompt string) (string, error) {
			prompts = append(prompts, prompt)
			return "typed", nil
		}
		require.Zero(t, m.callIn(t.Context(), Stdio{Hidden: hidden}, strings.Fields(addBMCs+" password=-")...).exit)
		require.Equal(t, []string{"password: ", "password of node2: "}, prompts)
		require.Equal(t, "typed\n", m.Files[storedPassword])
	})
	t.Run("is put back if fence.cfg cannot be written", func(t *testing.T) {
		m := added(t)
		before, env := maps.Clone(m.Files), m.Env()
		env.Editor = failingWrite{m, store.FenceFile}
		var output strings.Builder
		stdio := Stdio{In: strings.NewReader("new\nown\n"), Out: &output, Err: &output}
		require.Equal(t, cli.ExitFailed, Run(t.Context(), env, stdio, strings.Fields("fence device set ipmi password=- node=node1 password=-")))
		require.Equal(t, before, m.Files)
	})
	t.Run("is tested before it is saved", func(t *testing.T) {
		m := added(t)
		before := maps.Clone(m.Files)
		a := m.pipe("s3cret\nwr0ng\n", "fence device test ipmi node=node1 password=- node=node2 password=-")
		require.Equal(t, cli.ExitProblem, a.exit)
		require.Equal(t, "ipmi node1: on\nipmi node2: FAILED: fence_bmc: login with *** was refused (exit status 1)\n", a.stdout)
		require.Equal(t, before, m.Files)
	})
}

func TestFenceDeviceListHidesPasswords(t *testing.T) {
	for _, arguments := range []string{
		"password=%s", "passwd=%s", "p=%s", "'password=%s'", "password='top %s'", "hexadecimal-kg=%s",
		"password=top %s", "password=top %s l=%[1]s", "pasword=%s", "-p %s", "--password=%s", "password = %s", "password= %s",
		"S='echo %s'", "password_script='echo %s'", "'l=fence password=%s'", "l=fence,p=%s", "l='fence -P %s'", "l=http://me:%s@proxy",
		"password='%s", "password=“%s”", "P # password=%s", "P\npassword=%s", "P\ndevice b fence_none ip=%s",
	} {
		t.Run(arguments, func(t *testing.T) {
			listings := map[string]bool{}
			for _, password := range []string{"s3cret", "0ther"} {
				m := deviceLab(t)
				written := fmt.Sprintf(arguments, password)
				m.Files[store.FenceFile] = "device ipmi fence_bmc " + written + "\nconnect ipmi node=node1 ip=bmc1 " + written + "\n"
				output := m.must(t, "fence device list").stdout + m.must(t, "fence device list --json").stdout
				require.NotContains(t, output, password)
				listings[output] = true
			}
			require.Len(t, listings, 1, "not even the digest depends on the password")
		})
	}
}

func TestFenceDeviceDigest(t *testing.T) {
	m := deviceLab(t)
	m.mustPipe(t, "s3cret\n", addBMCs+" --digest "+m.devices(t).Digest)
	seen := m.devices(t).Digest
	m.must(t, "fence device set ipmi node=node1 ip=192.0.2.1 --digest "+seen)
	require.Contains(t, m.pipe("", "fence device remove ipmi --digest "+seen).stderr, "detected modified configuration")
}

func TestFenceChangesAreRecorded(t *testing.T) {
	m := deviceLab(t)
	env := m.Env()
	var recorded []history.Config
	env.Record = func(event history.Event, user string) {
		require.Equal(t, "alice@pve", user)
		recorded = append(recorded, *event.Config)
	}
	for _, call := range []string{
		addBMCs + " --dry-run", addBMCs, "fence device set ipmi password=-", "fence device set ipmi username=fence",
		"fence options set --mode both --on-isolation stop", "fence options set --mode both", "fence options set --delete mode",
		"fence device remove ipmi",
	} {
		var output strings.Builder
		getenv := func(name string) string { return map[string]string{"PVE_HA_USER": "alice@pve"}[name] }
		stdio := Stdio{In: strings.NewReader("s3cret\n"), Out: &output, Err: &output, Getenv: getenv}
		require.Zero(t, Run(t.Context(), env, stdio, strings.Fields(call)), output.String())
	}
	require.Equal(t, []history.Config{
		{File: store.FenceFile, Section: "ipmi", Added: true},
		{File: store.FenceFile, Section: "ipmi"},
		{File: store.DatacenterFile, Set: map[string]string{"fencing": "both"}},
		{File: store.FenceOptionsFile, Set: map[string]string{"on-isolation": "stop"}},
		{File: store.DatacenterFile, Set: map[string]string{}, Unset: []string{"fencing"}},
		{File: store.FenceFile, Section: "ipmi", Removed: true},
	}, recorded)
}
