package playground

import (
	"crypto/subtle"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// originCheck accepts only clients that know the address with the token, and only requests
// that come from the page itself.
type originCheck struct {
	token string
	names []string
}

// policy allows the page to load only its own files.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:;" +
	" connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// admit returns false, and answers the request, if the request is not allowed.
func (g *originCheck) admit(w http.ResponseWriter, r *http.Request) bool {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
	switch {
	case !g.knows(r.Host):
		http.Error(w, "This host name is not one of the simulator's.", http.StatusMisdirectedRequest)
		return false
	case !g.sameOrigin(r):
		http.Error(w, "Requests from other pages are refused.", http.StatusForbidden)
		return false
	}
	if token := r.URL.Query().Get("token"); r.Method == http.MethodGet && r.URL.Path == "/" && g.matches(token) {
		http.SetCookie(w, &http.Cookie{
			Name: g.cookie(r), Value: g.token, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode,
		})
		return true // no redirect: after a link from another site, the browser would omit the cookie
	}
	if c, err := r.Cookie(g.cookie(r)); err == nil && g.matches(c.Value) {
		return true
	}
	http.Error(w, "Open the address that pve-ha-simulator printed when it started: it holds the key to this page.",
		http.StatusUnauthorized)
	return false
}

func (g *originCheck) matches(token string) bool {
	return subtle.ConstantTimeCompare([]byte(token), []byte(g.token)) == 1
}

// cookie returns the name of the cookie for this port, because cookies do not
// distinguish the ports of a host.
func (g *originCheck) cookie(r *http.Request) string {
	_, port, err := net.SplitHostPort(r.Host)
	if err != nil {
		port = "80"
	}
	return "pve-ha-simulator-" + port
}

// knows reports whether the host of a request is accepted. Rejecting unknown names prevents DNS
// rebinding.
func (g *originCheck) knows(hostport string) bool {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = hostport
	}
	host = strings.ToLower(strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(host, "["), "]"), "."))
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	return host == "localhost" || slices.Contains(g.names, host)
}

// sameOrigin reports whether, according to the browser, the request comes from the page itself, or the
// user opened the address.
func (g *originCheck) sameOrigin(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin":
	case "none", "": // typed in, or the client does not send this header
	default:
		// Another site may link to the page, but must not send requests to it.
		if r.Method != http.MethodGet || r.URL.Path != "/" || r.Header.Get("Sec-Fetch-Mode") != "navigate" {
			return false
		}
	}
	origin := r.Header.Get("Origin")
	return origin == "" || origin == "http://"+r.Host
}
