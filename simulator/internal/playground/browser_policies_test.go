//go:build browser

package playground

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUserAddsChangesAndRemovesPolicy(t *testing.T) {
	s := serve(t, t.TempDir())
	s.playFor(t, 60) // until a master manages the guests, a request to explain one is refused
	p := newBrowser(t).visit(t, s.address, 1280, 900)
	const (
		card = `#rules [aria-label="Policy shop"]`
		text = "(document.querySelector('" + card + "')?.innerText ?? '')"
	)
	p.click("#tab-rules")
	p.click("#addpolicy")
	p.keys("s", "h", "o", "p")
	p.click(`#policyguests input[value="vm:102"]`)
	p.click(`#policyafter input[value="vm:101"]`)
	p.click(`#form label.row input[type=checkbox]`)
	p.picture("8-policy-form")
	p.click(`#form [type=submit]`)
	p.waitFor(text + `.includes('after vm:101; ready agent') && ` + text + `.includes('cannot wait for an agent of vm:101')`)
	p.picture("8-policy-card")

	p.show("#guestrows button.link")
	value[bool](p, `(document.querySelector('#guest-agent').click(), document.querySelector('#guest-tags').focus(), true)`)
	p.keys("d", "b", "\r")
	p.picture("8-policy-guest")
	p.waitFor(`!` + text + `.includes('cannot wait')`)

	p.show(card + " button")
	p.click(`#form [name=scope][value=tag]`)
	p.click(`#form label.row:not([hidden]) input[type=text]:enabled`)
	p.keys("d", "b", "\r")
	p.waitFor(text + `.includes('tag db') && document.querySelector('` + card + ` .chips').innerText === 'vm:101'`)
	p.click(card + " button:last-child")
	p.waitFor(text + ` === ''`)
}

func TestUserCrashesGuestAndRestartsCluster(t *testing.T) {
	s := serve(t, t.TempDir())
	require.NoError(t, s.Do([]string{"policy add health alive all=1"}))
	p := newBrowser(t).visit(t, s.address, 1280, 900)
	const panicked = `document.querySelector('#ailments [value=panic]')`
	p.speed("100")
	p.waitFor(allRun)
	p.show("#guestrows button.link")
	value[bool](p, `(`+panicked+`.click(), `+panicked+`.scrollIntoView(), true)`)
	p.picture("9-ailments")
	p.waitFor(`/stopping service vm:101/.test(document.querySelector('#log').textContent) && !` + panicked + `.checked && ` + allRun)

	p.show("#tab-settings")
	p.click("#cluster-shutdown")
	p.waitFor(`document.querySelector('#health').innerText.includes('disarmed') && !document.querySelector('#guestrows .place .dot:not(.hollow)')`)
	p.picture("9-down")
	p.click("#cluster-start")
	p.waitFor(allRun + ` && !document.querySelector('#guestrows .hollow')`)
}
