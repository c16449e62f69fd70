package hactl

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
	"pveha/internal/store"
)

func (m *Memory) fenceOptions(t *testing.T) (digest string, byName map[string]fenceconfig.Option) {
	t.Helper()
	var listing fenceconfig.OptionListing
	require.NoError(t, json.Unmarshal([]byte(m.must(t, "fence options show --json").stdout), &listing))
	byName = map[string]fenceconfig.Option{}
	for _, o := range listing.Options {
		byName[o.Name] = o
	}
	return listing.Digest, byName
}

func TestEveryFenceOptionCanBeSetAndDeleted(t *testing.T) {
	values := map[string]string{
		"delay": "20", "timeout": "45", "retries": "0", "boot-delay": "600", "power-on": "0", "promises": "0", "start-alone": "1",
		"on-isolation": "stop", "isolation-stop-time": "15", "isolation-reset-minutes": "10",
	}
	for _, p := range hacfg.FenceOptionsSchema() {
		t.Run(p.Name, func(t *testing.T) {
			m := lab()
			_, before := m.fenceOptions(t)
			require.Equal(t, before[p.Name].Default, before[p.Name].Value)
			require.NotEmpty(t, before[p.Name].Description)
			require.Equal(t, p.Maximum, before[p.Name].Maximum)

			a := m.must(t, "fence options set --"+p.Name+" "+values[p.Name])
			require.Equal(t, p.Name+": "+values[p.Name]+"\n", m.Files[store.FenceOptionsFile])
			_, after := m.fenceOptions(t)
			require.Equal(t, values[p.Name], after[p.Name].Value)
			require.True(t, after[p.Name].IsSet)
			require.Contains(t, strings.Join(strings.Fields(a.stderr), " "), after[p.Name].Caution)

			m.must(t, "fence options set --delete "+p.Name)
			_, after = m.fenceOptions(t)
			require.Equal(t, before, after)
		})
	}
}

func TestFenceOptionChangeKeepsTheRestOfTheFile(t *testing.T) {
	for name, c := range map[string]struct{ file, options, before, after string }{
		"comment":         {store.FenceOptionsFile, "--delay 1m", " delay:  20  # slow switch\nfuture: 1\n", " delay: 60  # slow switch\nfuture: 1\n"},
		"invalid value":   {store.FenceOptionsFile, "--delay 020", "delay: soon\n", "delay: 20\n"},
		"empty value":     {store.FenceOptionsFile, "--delay 20", "delay:\r\n", "delay: 20\r\n"},
		"last line":       {store.FenceOptionsFile, "--delay 20", "delay: 1\ndelay: 2", "delay: 1\ndelay: 20"},
		"CRLF":            {store.FenceOptionsFile, "--power-on no", "# a\r\nretries: 1", "# a\r\nretries: 1\r\npower-on: 0\r\n"},
		"similar key":     {store.FenceOptionsFile, "--delay 20", "boot-delay: 9\n#delay: 1\n", "boot-delay: 9\n#delay: 1\ndelay: 20\n"},
		"deleted":         {store.FenceOptionsFile, "--delete delay", "delay: 1\nretries: 1\ndelay: 2 # why\n", "retries: 1\n# why\n"},
		"mode":            {store.DatacenterFile, "--mode both", "#notes\nfencing: watchdog\nkeyboard: de\n", "#notes\nfencing: both\nkeyboard: de\n"},
		"mode, comment":   {store.DatacenterFile, "--mode both", "fencing: hardware # why\n", "# why\nfencing: both\n"},
		"mode, new":       {store.DatacenterFile, "--mode both", "future: 1", "future: 1\nfencing: both\n"},
		"mode, deleted":   {store.DatacenterFile, "--delete mode", "fencing: both\nkeyboard: de\n", "keyboard: de\n"},
		"byte order mark": {store.DatacenterFile, "--mode both", "\ufeffkeyboard: de\n", "\ufeffkeyboard: de\nfencing: both\n"},
	} {
		t.Run(name, func(t *testing.T) {
			m := deviceLab(t)
			m.mustPipe(t, "s3cret\n", addBMCs)
			m.Files[c.file] = c.before
			m.must(t, "fence options set "+c.options+" --dry-run")
			require.Equal(t, c.before, m.Files[c.file])
			m.must(t, "fence options set "+c.options)
			require.Equal(t, c.after, m.Files[c.file])
			require.Equal(t, c.file == store.DatacenterFile, len(m.LockedFiles) == 1, "the lock of Proxmox VE")
		})
	}
}

func TestFenceOptionChangeIsRefused(t *testing.T) {
	const usable = "device a fence_bmc P\nconnect a node=node1 ip=1\n"
	for name, c := range map[string]struct{ options, file, text, want string }{
		"nothing":          {want: "no option was given"},
		"range":            {options: "--retries 1 --delay 61", want: "delay: value must have a maximum value of 60"},
		"choice":           {options: "--on-isolation kill", want: "on-isolation: value 'kill' does not have a value"},
		"unknown":          {options: "--delete dela", want: "delete: there is no fence option 'dela'"},
		"set and deleted":  {options: "--delay 20 --delete delay", want: "delay: it cannot be set and deleted at once"},
		"digest":           {options: "--delay 20 --digest 123", want: "detected modified configuration"},
		"no device":        {options: "--delay 20 --mode hardware", want: "mode: no node has a usable fence device"},
		"no agent":         {"--mode both", store.FenceFile, strings.Replace(usable, "bmc", "none", 1), "mode: no node has"},
		"no node":          {"--mode both", store.FenceFile, strings.Replace(usable, "node1", "gone", 1), "mode: no node has"},
		"broken fence.cfg": {"--mode both", store.FenceFile, usable + "connect\n", "mode: no node has"},
		"old Mac ends":     {"--delay 20", store.FenceOptionsFile, "delay: 1\rretries: 1\r", "ha/fence-options.cfg cannot be changed"},
	} {
		t.Run(name, func(t *testing.T) {
			m := deviceLab(t)
			m.Files[c.file] = c.text
			before := maps.Clone(m.Files)
			a := m.pipe("", "fence options set "+c.options)
			require.Equal(t, cli.ExitFailed, a.exit)
			require.Contains(t, a.stderr, c.want)
			require.Equal(t, before, m.Files)
		})
	}
}

func TestFenceOptionsShowWhatApplies(t *testing.T) {
	m := lab()
	digest, _ := m.fenceOptions(t)
	m.Files[store.DatacenterFile] = "http_proxy: http://me:s3cret@proxy\n"
	m.Files[store.FenceOptionsFile] = "retries: 1\nretries: 99\n"
	m.Files[store.CorosyncFile] = "totem {\n token: 10000\n}\n"
	after, options := m.fenceOptions(t)
	require.Equal(t, digest, after, "the digest depends on no other setting")
	require.False(t, options["retries"].IsSet)
	require.Equal(t, "2", options["retries"].Value)
	require.NotEqual(t, "15", options["delay"].Value, "a slow corosync lengthens it")
	require.Equal(t, options["delay"].Default, options["delay"].Value)
	require.Contains(t, m.must(t, "fence options show").stdout, "line 2 of fence-options.cfg is ignored")
}
