//go:build browser

package playground

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/heapprofiler"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// reads returns an expression that is true if a message with a text is on top of everything.
func reads(text string) string {
	return fmt.Sprintf(`[...document.querySelectorAll('.toast')].some(e => { const r = e.getBoundingClientRect();
		return e.textContent.includes(%q) && e.contains(document.elementFromPoint(r.left + r.width / 2, r.top + r.height / 2)); })`, text)
}

// caughtUp waits until the page shows the last round of a paused session.
func (p *user) caughtUp(s *served) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf(`document.body.dataset.round === '%d'`, s.play.rounds))
}

func TestMessagesAreNeverLost(t *testing.T) {
	s := serve(t, t.TempDir())
	s.playFor(t, 60) // before a master has taken a guest in, the question for its place is refused
	p := newBrowser(t).visit(t, s.address, 1280, 720)
	value[bool](p, `(window.setTimeout = (later => (f, ms) => ms > 4000 && ms < 10000 ? 0 : later(f, ms))(setTimeout), true)`) // messages stay
	say := func(text string) {
		value[bool](p, fmt.Sprintf(`import('./dom.js').then(d => (d.toast(%q, true), true))`, text))
		p.waitFor(reads(text))
	}
	say("before")
	p.click("#card-node1 .more")
	p.waitFor(reads("before"))
	say("within")
	require.True(t, value[bool](p, `document.querySelector('#sheet').contains(document.querySelector('#alerts'))`), "outside it is not read out")
	p.press("#sheet", "vm:101") // the dialog gets another content
	p.waitFor(reads("within"))
	p.show("#help")
	p.show("#new") // before the browser has told that it was closed
	p.waitFor(reads("within") + ` && document.querySelector('#n-nodes') !== null`)
	p.press("#form", "Begin")
	p.waitFor(`!document.querySelector('#form').open && ` + reads("A fresh cluster boots."))
	say("after")

	// What an import has to say comes after its dialog was closed.
	dir := write(t, t.TempDir(), map[string]string{
		"resources.cfg": "vm: 100\n", "lrm_status_pve1": "{}", "dump": strings.Repeat("x", 5e6),
	})
	p.click("#open")
	value[bool](p, `(document.querySelector('#o-files').addEventListener('change', () => document.querySelector('#form').close()), true)`)
	p.run(chromedp.SetUploadFiles(chromedp.CSS("#o-files"), []string{dir + "/resources.cfg", dir + "/lrm_status_pve1", filepath.Join(dir, "dump")}))
	p.waitFor(`(f => f.open && f.innerText.includes('it is put on pve1') && f.innerText.includes('dump is too large'))(document.querySelector('#form'))`)
}

func TestDeadClusterIsCalledDead(t *testing.T) {
	s := serve(t, t.TempDir())
	s.playFor(t, 60)
	require.NoError(t, s.Do([]string{"power node1 off", "network node2 off"}))
	s.playFor(t, 300) // the watchdogs reset the other two
	p := newBrowser(t).visit(t, s.address, 1280, 720)
	p.caughtUp(s)
	p.picture("dead")
	require.Contains(t, p.text("#health"), "dead")
	require.NotContains(t, p.text("#health"), "armed")
	require.NotContains(t, p.text("#cards"), "master")
	require.True(t, value[bool](p, rowsSay(`r.children[2].innerText === 'down'`)))
}

func TestLockOfAnIdleLRMIsNotRed(t *testing.T) {
	s := serve(t, t.TempDir())
	s.playFor(t, 60)
	require.NoError(t, s.Do([]string{"power node3 off"}))
	s.playFor(t, 600)
	require.NoError(t, s.Do([]string{"power node3 on"}))
	s.playFor(t, 200)
	n := s.play.history.now.nodes["node3"]
	require.Equal(t, "wait_for_agent_lock", string(n.LRM))
	require.NotNil(t, n.Lock, "an old one is still there")
	p := newBrowser(t).visit(t, s.address, 1280, 720)
	p.caughtUp(s)
	require.Equal(t, 0, value[int](p, `document.querySelectorAll('.gauge.bad, .gauge.warn').length`))
	require.Contains(t, p.text("#card-node3"), "idle")
}

func TestNodesHaveDistinctColours(t *testing.T) {
	s := serve(t, t.TempDir())
	files, err := Fresh(maxNodes, maxNodes)
	require.NoError(t, err)
	require.NoError(t, s.Begin(files))
	s.playFor(t, 60)
	p := newBrowser(t).visit(t, s.address, 1920, 1080)
	for _, scheme := range []string{"light", "dark"} {
		p.scheme(scheme)
		// The least distance of two colours, in steps of red, green and blue.
		require.Greater(t, value[float64](p, `(all => Math.min(...all.flatMap((a, i) => all.slice(0, i).map(b => Math.hypot(...a.map((v, k) => v - b[k]))))))(
			[...document.querySelectorAll('.card')].map(c => getComputedStyle(c).borderTopColor.match(/\d+/g).map(Number)))`), 25.0, scheme)
		p.picture("colours-" + scheme)
	}
}

// cutOff lists the parts of the page that are not whole within the window.
const cutOff = `[...document.querySelectorAll('#nodes, #timeline, #guests, #scrub, .right')].filter(e => e.getBoundingClientRect().bottom > innerHeight)
	.concat([document.documentElement].filter(e => e.scrollHeight > innerHeight)).map(e => e.id || e.tagName)`

// scrolls lists the parts that do not show all that they have.
const scrolls = `[...document.querySelectorAll('#nodes, .chart, .scroller')].filter(e => e.scrollHeight > e.clientHeight).map(e => (e.id || e.className) + ' ' + (e.scrollHeight - e.clientHeight))`

func TestNodesTimelineAndGuestsFit(t *testing.T) {
	s := serve(t, t.TempDir())
	s.playFor(t, 60)
	p := newBrowser(t).visit(t, s.address, 1280, 720)
	p.caughtUp(s)
	p.picture("fit")
	require.Empty(t, value[[]string](p, cutOff))
	require.Empty(t, value[[]string](p, scrolls), "three nodes and six guests")

	files, err := Fresh(12, 200)
	require.NoError(t, err)
	require.NoError(t, s.Begin(files))
	s.playFor(t, 30)
	p.caughtUp(s)
	p.picture("fit-many")
	require.Empty(t, value[[]string](p, cutOff))
	require.Greater(t, value[int](p, `Math.min(...[...document.querySelectorAll('#nodes, .chart, .scroller')].map(e => e.clientHeight))`), 120)
}

// heap returns the bytes that the script of the page uses.
func (p *user) heap() (used float64) {
	p.t.Helper()
	p.run(chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		if _, err := chromedp.Call(ctx, heapprofiler.CollectGarbage, struct{}{}); err != nil {
			return err
		}
		usage, err := chromedp.Call(ctx, runtime.GetHeapUsage, struct{}{})
		used = usage.UsedSize
		return err
	}))
	return used
}

func TestPageDoesNotGrowWithHours(t *testing.T) {
	s := serve(t, t.TempDir())
	p := newBrowser(t).visit(t, s.address, 1280, 720)
	after := func(hours int) float64 {
		for range hours * 2 {
			require.NoError(t, s.Step(180)) // fewer than maxBehind: a page that reconnects begins anew anyway
			p.caughtUp(s)
			require.LessOrEqual(t, value[int](p, `Number(document.querySelector('#scrub').max)`), maxFrames)
		}
		return p.heap()
	}
	early := after(4)
	p.scrubTo(5)
	p.waitFor(`!document.querySelector('#past').hidden`)
	moment := p.text("#now")
	late := after(24)
	t.Logf("%.0f bytes after 4 hours, %.0f after 28", early, late)
	require.Less(t, late, 1.5*early)
	require.Equal(t, moment, p.text("#now"), "who looks at the past stays there")
}
