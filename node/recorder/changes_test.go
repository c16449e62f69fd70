package recorder

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// changesBed is a change recorder that has seen a cluster with quorum and a master.
type changesBed struct {
	*ChangeRecorder
	events []history.Event
}

func newChangesBed() *changesBed {
	b := &changesBed{}
	b.ChangeRecorder = NewChangeRecorder(func(e history.Event) { b.events = append(b.events, e) })
	b.ObserveView(history.View{Files: true, Quorate: true})
	b.ObserveStatus(status(90, "n1"))
	b.ObserveStatus(status(100, "n1"))
	b.ObserveStatus(status(110, "n1"))
	for _, name := range WatchedFiles {
		b.ObserveFile(name, nil)
	}
	b.events = nil
	return b
}

func status(at ha.Epoch, node string) *ha.ManagerStatus {
	return &ha.ManagerStatus{MasterNode: "n1", Timestamp: at, ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Started, Node: node}}}
}

// take returns the events since the last call, without the texts of files.
func (b *changesBed) take() (events []history.Event) {
	for _, e := range b.events {
		if e.Kind != history.KindFile {
			events = append(events, e)
		}
	}
	b.events = nil
	return events
}

func TestRecordedChanges(t *testing.T) {
	t.Run("after a gap only the places are recorded", func(t *testing.T) {
		for name, test := range map[string]struct {
			next ha.Epoch
			want history.Kind
		}{"the next status": {130, history.KindService}, "a later one": {400, history.KindPlaces}} {
			b := newChangesBed()
			b.ObserveView(history.View{Files: true})
			b.ObserveStatus(status(120, "n1"))
			b.ObserveView(history.View{Files: true, Quorate: true})
			b.ObserveStatus(status(120, "n1")) // pmxcfs has not caught up
			require.Len(t, b.take(), 2, name)
			require.True(t, b.Behind(), name)
			require.True(t, b.ObserveStatus(status(test.next, "n2")), name)
			require.Equal(t, test.want, b.take()[0].Kind, name)
			require.False(t, b.Behind(), name)
		}
	})

	t.Run("first status after a gap may be stale too", func(t *testing.T) {
		for name, test := range map[string]struct {
			seen []ha.Epoch
			want history.Kind
		}{
			"it is a little newer":     {[]ha.Epoch{120}, history.KindPlaces},
			"it is much newer":         {[]ha.Epoch{300, 300}, history.KindPlaces},
			"two stale replicas":       {[]ha.Epoch{300, 500}, history.KindPlaces},
			"the master has continued": {[]ha.Epoch{300, 310}, history.KindService},
		} {
			b := newChangesBed()
			b.ObserveView(history.View{Files: true})
			b.ObserveView(history.View{Files: true, Quorate: true})
			for _, at := range test.seen {
				require.True(t, b.NeedsEveryStatus(), name)
				b.ObserveStatus(status(at, "n1"))
			}
			b.take()
			require.Equal(t, test.want == history.KindPlaces, b.NeedsEveryStatus(), name)
			b.ObserveStatus(status(900, "n2"))
			require.Equal(t, test.want, b.take()[0].Kind, name)
		}
	})

	t.Run("no password is recorded", func(t *testing.T) {
		b := newChangesBed()
		b.ObserveFile("ha/fence.cfg", []byte("device bmc fence_ipmilan password=hunter2\n"))
		b.ObserveFile(datacenterFile, []byte("# hunter2\nhttp_proxy: http://me:hunter2@proxy\ncrs: ha=static\n"))
		for _, name := range []string{resourcesFile, rulesFile, groupsFile} {
			b.ObserveFile(name, []byte("# hunter2\nhunter2 \nvm: 100\n\tcomment hunter2\n  # hunter2\nhunter2 again\n\tstate started\n"))
		}
		text, err := json.Marshal(b.events)
		require.NoError(t, err)
		require.NotContains(t, string(text), "hunter2")
		require.Contains(t, string(text), `"crs":"ha=static"`)
		require.Len(t, b.take(), 5, "one change for each file")
	})

	t.Run("command is recorded once", func(t *testing.T) {
		b := newChangesBed()
		for _, queue := range []string{"arm-ha\n", "arm-ha\n", "arm-ha\nmigrate vm:100 n2\n", "", "arm-ha\n"} {
			b.ObserveFile(commandsFile, []byte(queue))
		}
		var lines []string
		for _, e := range b.take() {
			lines = append(lines, e.Command.Line)
		}
		require.Equal(t, "arm-ha, migrate vm:100 n2, arm-ha", strings.Join(lines, ", "))
	})
}

func TestChangesOfTheConfiguration(t *testing.T) {
	b := newChangesBed()
	b.ObserveFile(resourcesFile, []byte("vm: 100\n\tstate started\n\tgroup a\n\nct: 200\n"))
	require.Len(t, b.take(), 2)
	b.ObserveFile(resourcesFile, []byte("# mine\r\nvm: 100\r\n\tgroup a\r\n\tstate started\r\n\tcomment new\r\n\nct: 200\r\n"))
	require.Empty(t, b.take(), "the same, as an administrator has saved it")
	b.ObserveFile(resourcesFile, []byte("vm: 100\n\tstate stopped\n"))
	require.Equal(t, []history.Event{
		{Kind: history.KindConfig, SID: "ct:200", Config: &history.Config{File: resourcesFile, Section: "ct:200", Removed: true}},
		{Kind: history.KindConfig, SID: "vm:100", Config: &history.Config{
			File: resourcesFile, Section: "vm:100", Set: map[string]string{"state": "stopped"}, Unset: []string{"group"},
		}},
	}, b.take())
}

func TestModesAndGuests(t *testing.T) {
	b := newChangesBed()
	for _, raw := range []string{
		`{"state":"active","mode":"active","timestamp":1}`, `{"mode":"active","timestamp":2,"state":"active"}`, `{"mo`, ``,
		`{"state":"active","mode":"shutdown"}`,
	} {
		b.ObserveLRM("n2", []byte(raw))
	}
	for _, node := range []string{"n1", "n1", "n3"} {
		b.ObserveGuests(func(string) string { return node })
	}
	require.Equal(t, []history.Event{{Kind: history.KindMode, Node: "n2", Mode: ha.ModeShutdown}, {Kind: history.KindGuest, SID: "vm:100", Node: "n3"}}, b.take())
}

func TestChangesOfPoliciesAreRecordedWithoutCommands(t *testing.T) {
	b := newChangesBed()
	var reported []history.Config
	for _, text := range []string{
		"health: alive\n\tservices ct:200@0123abcd\n\tcommand check hunter2\n",
		"\ufeff# hunter2\r\nhealth: alive\r\n\tcomment hunter2\r\n\tservices ct:200@0123abcd\r\n\tcommand check hunter2\r\n",
		"health: alive\n\tservices ct:200@0123abcd\n\tcommand check hunter22\n\tsilence 200\n",
		"health: alive\n\tall\n\tcomand check hunter2\n\nprobe: future\n\tpassword hunter2\n",
		"",
	} {
		b.ObserveFile(PoliciesFile, []byte(text))
	}
	all, err := json.Marshal(b.events)
	require.NoError(t, err)
	require.NotContains(t, string(all), "hunter2")
	require.Equal(t, "health: alive\n\tservices ct:200\n\n", b.events[0].File.Text)
	for _, e := range b.take() {
		require.Equal(t, PoliciesFile, e.Config.File)
		e.Config.File = ""
		reported = append(reported, *e.Config)
	}
	require.Equal(t, []history.Config{
		{Section: "alive", Added: true, Set: map[string]string{"type": "health", "services": "ct:200", "command": "(not recorded)"}},
		{Section: "alive", Set: map[string]string{"silence": "200", "command": "(not recorded)"}},
		{Section: "alive", Set: map[string]string{"all": "1", "error": "that keeps it from being applied"}, Unset: []string{"command", "services", "silence"}},
		{Section: "alive", Removed: true},
	}, reported)
}

func TestObserveFileOnAnEmptyNode(t *testing.T) {
	for name, test := range map[string]struct {
		status *ha.ManagerStatus
		want   history.Kind
	}{
		"the first resource is added": {&ha.ManagerStatus{}, history.KindConfig},
		"the node joins a cluster":    {status(100, "n1"), history.KindPlaces},
	} {
		t.Run(name, func(t *testing.T) {
			b := &changesBed{}
			b.ChangeRecorder = NewChangeRecorder(func(e history.Event) { b.events = append(b.events, e) })
			b.ObserveView(history.View{Files: true, Quorate: true})
			b.ObserveFile(resourcesFile, nil)
			b.ObserveStatus(&ha.ManagerStatus{})
			b.take()

			b.ObserveFile(resourcesFile, []byte("vm: 100\n"))
			b.ObserveStatus(test.status)
			events := b.take()
			require.Len(t, events, 1)
			require.Equal(t, test.want, events[0].Kind)
		})
	}
}
