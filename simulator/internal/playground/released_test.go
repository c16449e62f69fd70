package playground

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/rationale"
	"pveha/internal/version"
	"pveha/testbed/kit/released"
)

func TestReleasedRoutes(t *testing.T) {
	released.Files(t, "simulator-requests.txt", func(t *testing.T, stored []byte) {
		v := NewServer(openLab(t, t.TempDir()).Session)
		v.session.Show(openRecord(t, failover))
		v.Close() // so that the stream of events ends
		for _, line := range released.Lines(stored) {
			method, rest, _ := strings.Cut(line, " ")
			path, body, _ := strings.Cut(rest, " ")
			r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
			r.Header.Set("Content-Type", "application/json")
			r.AddCookie(&http.Cookie{Name: v.originCheck.cookie(r), Value: v.originCheck.token})
			answer := httptest.NewRecorder()
			v.ServeHTTP(answer, r)
			require.Equal(t, http.StatusOK, answer.Code, "%s\n%s", line, answer.Body)
		}
	})
}

func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "simulator-json.txt", slices.Concat(
		released.Keys[beginning]("event "+eventStart),
		released.Keys[framed]("event "+eventFrame),
		released.Keys[Clock]("event "+eventClock),
		released.Keys[ClusterView]("try"),
		released.Keys[notes]("import"),
		released.Keys[rationale.Explanation]("explain"),
		released.Keys[recordView]("history"),
		released.Keys[pastExplanation]("history/explain"),
	))
}

func TestReleasedExports(t *testing.T) {
	released.Files(t, "history*.export", func(t *testing.T, stored []byte) {
		r := openRecord(t, write(t, t.TempDir(), map[string]string{"export": string(stored)})+"/export")
		require.NotEmpty(t, r.recording.Lines)
		require.Empty(t, r.recording.Damage)
	})
}

// In the directory decided-otherwise, today's rounds do not end when those of its release did.
func TestReleasedDirectories(t *testing.T) {
	released.Dirs(t, "simulator/*", func(t *testing.T, dir string) {
		before := tree(t, dir)
		stored, err := parseJournal([]byte(before["session/journal"]))
		require.NoError(t, err)
		l := openLab(t, dir)
		require.Equal(t, before, tree(t, dir))
		require.Equal(t, commandsOf(stored), commandsOf(l.play.actions[1:]), "after the start has switched the nodes on")
		require.Contains(t, before["session/clock"], fmt.Sprintf(`"rounds":%d,`, l.play.rounds))
		if by := strings.TrimSpace(before["session/release"]); by == "" {
			require.Contains(t, string(l.beginning().data), `"notes":["This session was begun with an earlier release. It was played again`)
		} else if by != version.Number {
			require.Contains(t, string(l.beginning().data), `"notes":["This session was begun with release `+by)
		}

		// It can be continued, also while node1 goes down.
		l.do("network node1 on")
		require.NoError(t, l.Step(3))
		want := l.shown()
		die(t, l)
		l = openLab(t, dir)
		require.Equal(t, want, l.shown())
		_, err = l.Recording()
		require.NoError(t, err)
	})
}

func commandsOf(actions []Action) (all []string) {
	for _, a := range actions {
		all = append(all, a.Commands...)
	}
	return all
}
