package selfcheck

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
)

// machine prints the content of a file as its report, and fails without that file.
type machine struct {
	*Examiner
	file   string
	now    time.Time
	logged []string
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{file: filepath.Join(t.TempDir(), "report"), now: time.Unix(1, 0)}
	m.Examiner = New(Config{
		Command: []string{"cat", m.file},
		Inputs:  []string{m.file + "*"},
		Log:     func(e ha.Entry) { m.logged = append(m.logged, e.Text) },
		Now:     func() time.Time { return m.now },
	})
	return m
}

func (m *machine) prints(t *testing.T, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(m.file, []byte(text), 0o600))
}

func TestReportExpiresWhileExaminationsFail(t *testing.T) {
	m := newMachine(t)
	require.Nil(t, m.Report())
	m.prints(t, "{}")
	m.update(t.Context())
	require.Equal(t, &ha.NodeReport{}, m.Report())

	for m.pause != soundPause {
		m.update(t.Context())
	}
	require.NoError(t, os.Remove(m.file))
	m.update(t.Context())
	m.now = m.now.Add(overdue)
	m.update(t.Context())
	require.NotNil(t, m.Report())
	m.now = m.now.Add(time.Second)
	m.update(t.Context())
	require.Nil(t, m.Report())
	require.Len(t, m.logged, 1)
	require.Contains(t, m.logged[0], "No such file")
}

func TestBadOutputIsNoReport(t *testing.T) {
	for _, text := range []string{"", "Protected", `{"findings":1}`, "{}" + string(make([]byte, maxSize))} {
		m := newMachine(t)
		m.prints(t, text)
		m.update(t.Context())
		require.Nil(t, m.Report())
		require.Len(t, m.logged, 1)
	}
}

func TestNewFindingWakesTheDaemon(t *testing.T) {
	m := newMachine(t)
	m.prints(t, "{}")
	go m.Run(t.Context())
	<-m.Changed()

	m.prints(t, `{"findings":[{"check":"disk-full"}]}`)
	m.Reexamine()
	await.True(t, "the signal", func() bool { return len(m.Changed()) > 0 })
	require.Equal(t, "disk-full", m.Report().Findings[0].Check)
}

func TestOnlyASoundMachineGetsALongPause(t *testing.T) {
	m := newMachine(t)
	pauses := func(report string) (all []time.Duration) {
		m.prints(t, report)
		for range 6 {
			m.update(t.Context())
			all = append(all, m.pause/time.Second)
		}
		return all
	}
	require.Equal(t, []time.Duration{4, 8, 16, 32, 600, 600}, pauses("{}"))
	require.Equal(t, []time.Duration{4, 8, 16, 32, 60, 60}, pauses(`{"findings":[{"check":"disk-full"}]}`))
}

func TestChangedInputEndsThePause(t *testing.T) {
	m := newMachine(t)
	m.pause = 1000 * time.Hour
	before := m.inputs(t.Context())
	m.prints(t, "{}")
	require.NotEqual(t, before, m.inputs(t.Context()))
	m.wait(t.Context(), before) // otherwise the test times out
}
