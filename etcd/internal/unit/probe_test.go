package unit_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/etcdtest"
	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/lrm/health"
	"pveha/testbed/kit/await"
)

func TestProbe(t *testing.T) {
	t.Run("checks of a unit", func(t *testing.T) {
		n1, _ := cluster(t, etcdtest.Embedded(t, 0), spec{})
		n1.cfg.Second *= 10
		w := n1.daemon().Watcher
		probe := unit.NewProbe(t.Context(), w)
		var status atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if status.Load() == 0 {
				<-r.Context().Done()
				return
			}
			out.WriteHeader(int(status.Load()))
		}))
		defer server.Close()
		closed := httptest.NewServer(nil)
		closed.Close()
		first := func(r health.Request) (o health.Observation) {
			r.SID = webSID
			await.True(t, "an observation", func() bool {
				probe.Examine([]health.Request{r})
				for _, o = range probe.TakeObservations() {
					if o.Command+o.TCP+o.HTTP == r.Command+r.TCP+r.HTTP {
						return true
					}
				}
				return false
			})
			return o
		}
		require.Empty(t, first(health.Request{Command: ": down"}).State, "a unit that is down is not checked")
		n1.Run(web)
		sees(t, w, true, true)
		for _, c := range []struct {
			status  int32
			request health.Request
			trouble string
		}{
			{302, health.Request{HTTP: server.URL + "/a"}, ""},
			{503, health.Request{HTTP: server.URL + "/b"}, "HTTP status 503 Service Unavailable"},
			{0, health.Request{HTTP: server.URL + "/c"}, "no answer in time"},
			{0, health.Request{TCP: server.Listener.Addr().String(), Command: "true"}, ""},
			{0, health.Request{TCP: closed.Listener.Addr().String(), Command: "true"}, "connection refused"},
			{0, health.Request{Command: "exit 3"}, "exit status 3"},
		} {
			status.Store(c.status)
			o := first(c.request)
			require.Equal(t, c.trouble, o.Trouble)
			require.Equal(t, c.trouble == "", o.Answer == health.Answered)
		}

		n1.Bounce(web)
		await.True(t, "the restart by systemd", func() bool {
			for _, o := range probe.TakeObservations() {
				if o.Crashes == 1 {
					return true
				}
			}
			return false
		})
	})

	t.Run("unit is dead within seconds", func(t *testing.T) {
		file, problems := hacfg.ParsePolicies("", []byte("health: web\n\tservices unit:"+web+"\n\ttcp 80\n"))
		require.Empty(t, problems)
		p := file.List[0]
		require.Equal(t, ha.Seconds(hacfg.DefaultSilence), p.SilenceOf("vm:100"))
		watch := health.NewWatch(webSID, 0)
		watch.Apply(health.Rule{Silence: p.SilenceOf(webSID), TCP: p.TCP})
		deadAt := func(from ha.Instant, answer health.Answer) ha.Seconds {
			for now := from; now < from+100; now++ {
				r, _ := watch.Request(now)
				watch.Observe(health.Observation{Request: r, Life: "1", State: health.Running, Answer: answer}, now)
				if _, due := watch.Due(now); due {
					return now.Sub(from)
				}
			}
			return 0
		}
		require.Zero(t, deadAt(0, health.Silent), "it has never answered")
		require.Zero(t, deadAt(100, health.Answered))
		require.Equal(t, ha.Seconds(hacfg.DefaultUnitSilence), deadAt(200, health.Silent))
	})
}
