//go:build browser

package playground

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// axe returns what axe-core finds with the page as it is, with all its rules that are not experimental.
func (p *user) axe() []string {
	p.t.Helper()
	if !value[bool](p, `'axe' in window`) {
		script, err := os.ReadFile(os.Getenv("PVEHA_AXE"))
		require.NoError(p.t, err, "PVEHA_AXE names axe.min.js; make browser fetches it")
		value[bool](p, string(script)+";true")
	}
	return value[[]string](p, `new Promise(requestAnimationFrame).then(() => axe.run({ preload: false, resultTypes: ['violations'], rules: { 'target-size': { enabled: true } } }))
		.then(r => r.violations.flatMap(v => v.nodes.slice(0, 3).map(n => v.id + ' ' + n.html.slice(0, 100) + ' ' + n.failureSummary)))`)
}

// show closes all dialogs and clicks an element.
func (p *user) show(selector string) {
	p.t.Helper()
	value[bool](p, fmt.Sprintf(`(document.querySelectorAll('dialog[open]').forEach(d => d.close()), document.querySelector(%q).click(), true)`, selector))
}

func (p *user) scrubTo(frame int) {
	p.t.Helper()
	value[bool](p, fmt.Sprintf(`{ const s = document.querySelector('#scrub'); s.value = %d; s.dispatchEvent(new Event('input')) }`, frame))
}

func TestAxeFindsNothing(t *testing.T) {
	browser := newBrowser(t)
	s := serve(t, t.TempDir())
	busy(t, s)
	p := browser.visit(t, s.address, 1280, 720)
	for _, scheme := range []string{"light", "dark"} {
		p.scheme(scheme)
		for _, open := range []string{
			"#tab-log", "#tab-settings", "#tab-rules", "#addrule", "#rules .rule button", "#addgroup", "#addpolicy", "#addguest", "#new", "#open", "#help",
			"#card-node1 .more", "#guestrows button.link",
		} {
			p.show(open)
			if open == "#guestrows button.link" {
				p.waitFor(`document.querySelector('#sheet').innerText.includes('is here')`)
				value[bool](p, `import('./dom.js').then(d => (d.toast('A message.', true), true))`)
			}
			assert.Empty(t, p.axe(), "%s %s", scheme, open)
		}
		p.show("#tab-log")
		p.scrubTo(3)
		p.waitFor(`!document.querySelector('#past').hidden`)
		assert.Empty(t, p.axe(), "%s, the past", scheme)
		p.show("#golive")
	}
	assert.Empty(t, browser.visit(t, s.address, 390, 844).axe(), "a telephone")
	many, err := Fresh(12, 200)
	require.NoError(t, err)
	require.NoError(t, s.Begin(many))
	require.NoError(t, s.Step(10))
	assert.Empty(t, browser.visit(t, s.address, 1280, 720).axe(), "many nodes")
}
