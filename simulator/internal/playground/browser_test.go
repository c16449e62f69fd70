//go:build browser

package playground

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pveha/testbed/kit/await"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// pictures is the directory for screenshots.
const pictures = "../../../bin/screenshots"

// chromium returns the path of the browser. Without one the tests are skipped, but in
// CI they fail.
func chromium(t testing.TB) string {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal("no chromium: install Debian's package")
		}
		t.Skip("no chromium")
	}
	return path
}

// newBrowser starts a browser with an empty profile.
func newBrowser(t testing.TB) *browser {
	t.Helper()
	opts := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(chromium(t)), chromedp.UserDataDir(t.TempDir()),
		chromedp.Headless, chromedp.NoSandbox, chromedp.DisableGPU, chromedp.NoFirstRun,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-background-networking", true),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-sync", true),
		chromedp.Flag("force-device-scale-factor", "1"), chromedp.Flag("hide-scrollbars", true),
		chromedp.WSURLReadTimeout(await.Limit),
	}
	alloc, cancel := chromedp.NewExecAllocator(context.Background(), opts...)
	t.Cleanup(cancel)
	ctx, cancel := chromedp.NewContext(alloc)
	t.Cleanup(cancel)
	require.NoError(t, chromedp.Do(ctx))
	return &browser{ctx}
}

// browser is a browser used only by the tests.
type browser struct{ ctx context.Context }

// served is a session with its server.
type served struct {
	*Session
	dir, address string
}

// serve serves the session of a directory until the test ends, with a record if one is given.
func serve(t testing.TB, dir string, record ...*Record) *served {
	t.Helper()
	s, err := Open(dir)
	require.NoError(t, err)
	for _, r := range record {
		s.Show(r)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	pages := NewServer(s)
	server := &http.Server{Handler: pages}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{}, 2)
	go func() { s.Run(ctx); done <- struct{}{} }()
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
		done <- struct{}{}
	}()
	t.Cleanup(func() {
		cancel()
		pages.Close()
		_ = server.Close()
		<-done
		<-done
		require.NoError(t, s.Close())
	})
	return &served{s, dir, "http://" + listener.Addr().String() + pages.Path()}
}

// user simulates a user of a page.
type user struct {
	t   testing.TB
	tab context.Context
}

// step returns a context for a single action or check.
func (p *user) step() (context.Context, context.CancelFunc) {
	return context.WithTimeout(p.tab, await.Limit)
}

// visit opens a page in a window of the given size.
func (b *browser) visit(t testing.TB, address string, width, height int64) *user {
	t.Helper()
	tab, cancel := chromedp.NewContext(b.ctx)
	t.Cleanup(cancel)
	require.NoError(t, chromedp.Do(tab)) // the tab lives as long as the context of its first use
	p := &user{t, tab}
	p.watchConsole()
	p.run(chromedp.EmulateViewport(width, height), chromedp.Navigate(address))
	p.waitFor(`document.querySelectorAll('.card').length > 0`)
	return p
}

// watchConsole fails the test if the browser or the script prints anything to the
// console.
func (p *user) watchConsole() {
	require.NoError(p.t, chromedp.Listen(p.tab, func(ev any) {
		switch e := ev.(type) {
		case *runtime.EventExceptionThrown:
			d := e.ExceptionDetails
			text := d.Text
			if d.Exception != nil {
				text += " " + d.Exception.Description
			}
			p.t.Errorf("the page's script failed: %s (%s:%d)", text, d.URL, d.LineNumber)
		case *log.EventEntryAdded:
			p.t.Errorf("the browser complains: %s %s", e.Entry.Text, e.Entry.URL)
		}
	}))
}

func (p *user) run(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := p.step()
	defer cancel()
	require.NoError(p.t, chromedp.Do(ctx, actions...))
}

// value evaluates an expression in the page.
func value[T any](p *user, expression string) T {
	p.t.Helper()
	ctx, cancel := p.step()
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	require.NoError(p.t, err, expression)
	return v
}

// waitFor waits until an expression is true in the page. If something is true only for
// a short simulated time, a busy browser may miss it: use stepUntil for that.
func (p *user) waitFor(expression string) {
	p.t.Helper()
	_, err := chromedp.Run(p.tab, chromedp.Poll[bool](expression, chromedp.WithPollingTimeout(await.Limit)))
	if err != nil {
		p.picture("failed")
	}
	require.NoError(p.t, err, expression)
}

// awaitPage is waitFor while the browser goes to another page.
func (p *user) awaitPage(expression string) {
	p.t.Helper()
	await.True(p.t, expression, func() bool {
		ctx, cancel := p.step()
		defer cancel()
		is, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("Boolean("+expression+")"))
		return err == nil && is
	})
}

// picture saves a screenshot of the window.
func (p *user) picture(name string) string {
	p.t.Helper()
	ctx, cancel := p.step()
	defer cancel()
	data, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	require.NoError(p.t, err)
	require.NoError(p.t, os.MkdirAll(pictures, 0o755))
	path := filepath.Join(pictures, name+".png")
	require.NoError(p.t, os.WriteFile(path, data, 0o644))
	return path
}

func (p *user) click(selector string) { p.t.Helper(); p.run(chromedp.Click(chromedp.CSS(selector))) }

// keys presses keys one after the other.
func (p *user) keys(keys ...string) {
	p.t.Helper()
	for _, k := range keys {
		p.run(chromedp.KeyEvent(k))
	}
}

// pause pauses the simulation, if it is running.
func (p *user) pause() {
	p.t.Helper()
	value[bool](p, `(b => (b.innerText.trim() === 'Pause' && b.click(), true))(document.querySelector('#pause'))`)
	p.waitFor(`document.querySelector('#pause').innerText.trim() === 'Go on'`)
}

// stepUntil runs the simulation round by round until an expression is true. It waits
// until the page has shown each round.
func (p *user) stepUntil(expression string) {
	p.t.Helper()
	const most = 100 // rounds; a failover takes 20
	for range most {
		if value[bool](p, expression) {
			return
		}
		round := value[string](p, `document.body.dataset.round`)
		p.keys(".")
		p.waitFor(`document.body.dataset.round !== '` + round + `'`)
	}
	p.picture("failed")
	require.Fail(p.t, "not within a hundred rounds", expression)
}

func button(in, label string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].find(b => b.textContent.trim() === %q)`, in+" button", label)
}

// press clicks the button with the given label.
func (p *user) press(in, label string) {
	p.t.Helper()
	value[bool](p, "("+button(in, label)+".click(), true)")
}

func (p *user) text(selector string) string {
	p.t.Helper()
	return strings.TrimSpace(value[string](p, fmt.Sprintf(`document.querySelector(%q).innerText`, selector)))
}
