//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/await"
)

// JavaScript expressions for Proxmox's viewport, and for the panel of the selected resource.
const (
	workspaceJS   = `Ext.ComponentQuery.query('pveStdWorkspace')[0]`
	configPanelJS = `Ext.getCmp('content').items.last()`
)

// browser is a headless Chromium in which a user is logged in.
type browser struct {
	t   testing.TB
	tab context.Context

	mu     sync.Mutex
	errors []string
}

// browser opens the web interface in a window of 1280×720 pixels. At its end, the test fails if
// the page has had uncaught exceptions or console errors.
func (c *cluster) browser(t testing.TB, who user) *browser {
	t.Helper()
	allocator, cancel := chromedp.NewExecAllocator(context.Background(),
		chromedp.ExecPath("chromium"), chromedp.Headless, chromedp.NoSandbox, chromedp.DisableGPU, chromedp.NoFirstRun,
		chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("force-device-scale-factor", "1"),
		chromedp.WSURLReadTimeout(await.Limit),
	)
	t.Cleanup(cancel)
	tab, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	require.NoError(t, chromedp.Do(tab)) // the tab lives as long as the context of its first use

	b := &browser{t: t, tab: tab}
	b.watchConsole()
	t.Cleanup(func() {
		for _, text := range b.takeErrors() {
			t.Errorf("error in the page: %s", text)
		}
		if t.Failed() {
			b.screenshot("failed-" + strings.ReplaceAll(t.Name(), "/", "-"))
			t.Logf("the page shows:\n%s", eval[string](b, "document.body.innerText"))
		}
	})

	// Any file of the server will do for storing the login.
	b.perform(chromedp.EmulateViewport(1280, 720), chromedp.Navigate(c.url+"/pve2/css/ext6-pve.css"))
	b.storeLogin(c.client(t, who))
	b.perform(chromedp.Navigate(c.url))
	b.awaitLogin()
	return b
}

// storeLogin leaves in the browser what Proxmox's login dialog does: the ticket and the user's capabilities.
// With the ticket alone, Proxmox's Datacenter panel throws if the resources arrive before the renewed ticket.
func (b *browser) storeLogin(cl *client) {
	b.t.Helper()
	b.do(fmt.Sprintf("document.cookie = %q", cl.header.Get("Cookie")+"; path=/"))
	b.do(`document.head.append(Object.assign(document.createElement('script'), {src: '/pve2/ext6/ext-all.js'}))`)
	b.waitFor("Ext.isReady")
	b.do(fmt.Sprintf("new Ext.state.LocalStorageProvider().set('GuiCap', %s)", cl.capabilities))
}

// watchConsole collects the errors of scripts. Failed requests are not among them, because
// the page is expected to handle those.
func (b *browser) watchConsole() {
	messages := chromedp.Console(b.tab)
	go func() {
		for message, err := range messages {
			if err != nil {
				return
			}
			if message.IsException() || (message.Type == chromedp.ConsoleError && message.Source != "network") {
				b.addError(message)
			}
		}
	}()
}

func (b *browser) addError(message chromedp.ConsoleMessage) {
	lines := []string{message.Text}
	if message.Stack != nil {
		for _, frame := range message.Stack.CallFrames {
			lines = append(lines, fmt.Sprintf("  at %s (%s:%d)", frame.FunctionName, frame.URL, frame.LineNumber+1))
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.errors = append(b.errors, strings.Join(lines, "\n"))
}

// takeErrors returns the errors since the last call, which then do not fail the test.
func (b *browser) takeErrors() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken := b.errors
	b.errors = nil
	return taken
}

func runAction[T any](b *browser, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.tab, await.Limit)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func (b *browser) perform(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	for _, action := range actions {
		_, err := runAction(b, action)
		require.NoError(b.t, err)
	}
}

// eval returns the value of a JavaScript expression. It waits for a promise.
func eval[T any](b *browser, expression string) T {
	b.t.Helper()
	value, err := runAction(b, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	require.NoError(b.t, err, expression)
	return value
}

// do runs JavaScript statements.
func (b *browser) do(statements string) {
	b.t.Helper()
	eval[bool](b, "{"+statements+"\n}; true")
}

// waitFor waits until a JavaScript expression is truthy. An exception counts as false.
func (b *browser) waitFor(condition string) {
	b.t.Helper()
	for deadline := time.Now().Add(await.Limit); ; time.Sleep(25 * time.Millisecond) {
		met, err := runAction(b, chromedp.Evaluate[bool]("Boolean("+condition+")"))
		if err == nil && met {
			return
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("not true within %s: %s (last error: %v)", await.Limit, condition, err)
		}
	}
}

// screenshot saves the window as NAME.png, if a directory for screenshots is set.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	dir := os.Getenv(screenshotsVariable)
	if dir == "" {
		return
	}
	image, err := runAction(b, chromedp.CaptureScreenshot())
	require.NoError(b.t, err)
	require.NoError(b.t, os.MkdirAll(dir, 0o755))
	require.NoError(b.t, os.WriteFile(filepath.Join(dir, name+".png"), image, 0o644))
}

func (b *browser) awaitLogin() {
	b.t.Helper()
	b.waitFor(workspaceJS + `.loginData && PVE.data.ResourceStore.getCount() > 0`)
}

func (b *browser) reload() {
	b.t.Helper()
	b.perform(chromedp.Reload())
	b.awaitLogin()
}

func (b *browser) selectDatacenter() {
	b.t.Helper()
	b.selectResource("root")
}

// selectGuest selects "vm:100" or "ct:200" in the resource tree.
func (b *browser) selectGuest(guest string) {
	b.t.Helper()
	b.selectResource(strings.NewReplacer("vm:", "qemu/", "ct:", "lxc/").Replace(guest))
}

// selectResource also waits until the previous panel is gone, which Proxmox removes with a delay.
func (b *browser) selectResource(id string) {
	b.t.Helper()
	b.waitFor(fmt.Sprintf(`(%s.selectById(%q), %s.pveSelNode.id === %[2]q)`, workspaceJS, id, configPanelJS))
	b.waitFor(`Ext.getCmp('content').items.length === 1`)
}

// open selects an item in the menu of the selected resource, and scrolls the menu to it.
func (b *browser) open(itemID string) {
	b.t.Helper()
	selected := eval[string](b, fmt.Sprintf(`%s.selectById(%q)`, configPanelJS, itemID))
	require.Equal(b.t, itemID, selected, "the menu has no such item")
	b.do(`const menu = ` + configPanelJS + `.down('#menu');
		menu.getSelection().parentNode.expand();
		menu.getItem(menu.getSelection()).el.dom.scrollIntoView({block: 'center'})`)
}

// element is a JavaScript expression for a list of DOM elements. The browser acts on the last
// visible one, so a dialog takes precedence over the panel behind it.
type element string

func css(selector string) element {
	return element(fmt.Sprintf(`[...document.querySelectorAll(%q)]`, selector))
}

// component finds ExtJS components with an Ext.ComponentQuery. For a field it finds the input.
func component(query string) element {
	return element(fmt.Sprintf(`Ext.ComponentQuery.query(%q).flatMap(c => (c.inputEl ?? c.el)?.dom ?? [])`, query))
}

// button finds a button or a menu item by its whole text.
func button(text string) element {
	return css(".x-btn, .x-menu-item") + element(fmt.Sprintf(`.filter(e => e.innerText.trim() === %q)`, text))
}

func (e element) containing(text string) element {
	return e + element(fmt.Sprintf(`.filter(e => (e.innerText ?? e.textContent).includes(%q))`, text))
}

func (e element) js() string {
	return string(e) + `.findLast(e => e.checkVisibility({visibilityProperty: true}))`
}

func (b *browser) visible(e element) bool {
	b.t.Helper()
	return eval[bool](b, "Boolean("+e.js()+")")
}

func (b *browser) await(e element) {
	b.t.Helper()
	b.waitFor(e.js())
}

func (b *browser) awaitGone(e element) {
	b.t.Helper()
	b.waitFor("!" + e.js())
}

// awaitText waits until a text is anywhere on the page.
func (b *browser) awaitText(text string) {
	b.t.Helper()
	b.await(css("body").containing(text))
}

// text waits for an element, and returns its text or, for an input, its value.
func (b *browser) text(e element) string {
	b.t.Helper()
	b.waitFor("window.testElement = " + e.js())
	return eval[string](b, `testElement.matches('input, textarea') ? testElement.value : testElement.innerText ?? testElement.textContent`)
}

// clickPointJS is a function that returns the centre of an element, if the element is enabled,
// is not covered by a mask or a dialog, and has not moved since a call before the last frame. ExtJS
// learns of scrolling only with that frame, and a grid then ignores the mouse for a moment.
const clickPointJS = `(e => {
	e.scrollIntoView({block: 'nearest'});
	const box = e.getBoundingClientRect();
	const point = window.testPoint = [box.x + box.width / 2, box.y + box.height / 2];
	requestAnimationFrame(() => { window.drawnPoint = point; });
	const target = e.closest('.x-form-cb-wrap-inner') ?? e;
	const isDisabled = e.closest('.x-item-disabled, .x-btn-disabled, .x-menu-item-disabled');
	return !isDisabled && target.contains(document.elementFromPoint(...point)) &&
		String(point) === String(window.drawnPoint) && point;
})`

// pointAt waits until an element can be clicked, and moves the mouse to it.
func (b *browser) pointAt(e element) (x, y float64) {
	b.t.Helper()
	b.waitFor(clickPointJS + "(" + e.js() + ")")
	point := eval[[2]float64](b, "testPoint")
	b.perform(chromedp.MouseEvent(chromedp.MouseMoved, point[0], point[1]))
	return point[0], point[1]
}

func (b *browser) click(e element) {
	b.t.Helper()
	b.perform(chromedp.MouseClickXY(b.pointAt(e)))
}

// openTab clicks on a tab until it is the active one. A click can miss, because an answer that changes the text
// above the tabs also moves them.
func (b *browser) openTab(title string) {
	b.t.Helper()
	await.True(b.t, "the tab "+title+" is active", func() bool {
		b.click(tab(title))
		return b.visible(css(".x-tab-active").containing(title))
	})
}

func (b *browser) doubleClick(e element) {
	b.t.Helper()
	x, y := b.pointAt(e)
	b.perform(chromedp.MouseClickXY(x, y), chromedp.MouseClickXY(x, y, chromedp.ClickCount(2)))
}

// fill replaces the content of an input by typing.
func (b *browser) fill(e element, text string) {
	b.t.Helper()
	b.await(e)
	b.awaitSteadyFocus()
	b.click(e)
	b.do(e.js() + ".select()")
	b.press(kb.Backspace + text)
}

// awaitSteadyFocus waits for the timers with which a menu that has closed and a new dialog move the focus. A page runs its
// timers in the order in which they are due, so this also holds on a busy machine.
func (b *browser) awaitSteadyFocus() {
	b.t.Helper()
	b.do("window.isFocusSteady = false; setTimeout(() => { window.isFocusSteady = true; }, 60)")
	b.waitFor("window.isFocusSteady")
}

// press sends keys to the element that has the focus.
func (b *browser) press(keys string) {
	b.t.Helper()
	b.perform(chromedp.KeyEvent(keys))
}
