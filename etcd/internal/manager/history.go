package manager

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/settings"
	"pveha/hactl/historyquery"
	"pveha/internal/daemon"
)

// A node reads the history of another node over the peer port of the members, which needs neither ssh nor quorum.

// HistoryRoute is where a member serves the record of its node. HistoryURLKey is where a node publishes
// the URL of that member.
const (
	HistoryRoute  = "/pve-ha/history"
	HistoryURLKey = "peer-url"
)

// HistoryCommand prints the record. It is a process of its own, so it takes neither time nor memory from the member,
// and it drops the privileges that the member has with the scheduler and the OOM killer.
var HistoryCommand = []string{"choom", "-n", "0", "--", "nice", "-n", "20", "/usr/sbin/ha-manager", "history", "--local", "--export", "-"}

// allowed are the options that another node may add.
var allowed = regexp.MustCompile(`^(--brief|--since|--until|[0-9][0-9:.TZ-]+)$`)

// maxReaders is how many commands run at once. Further ones wait.
const maxReaders = 2

// HistoryHandler serves what a command prints.
func HistoryHandler(command []string) http.Handler {
	seats := make(chan struct{}, maxReaders)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		options := r.URL.Query()["option"]
		if slices.ContainsFunc(options, func(o string) bool { return !allowed.MatchString(o) }) {
			http.Error(w, "it does not know these options", http.StatusBadRequest)
			return
		}
		select {
		case seats <- struct{}{}:
			defer func() { <-seats }()
		case <-r.Context().Done():
			return
		}
		var complaint bytes.Buffer
		out := &tracker{Writer: w}
		cmd := exec.CommandContext(r.Context(), command[0], slices.Concat(command[1:], options)...) //nolint:gosec // they are checked
		cmd.Stdout, cmd.Stderr = out, &complaint
		switch err := cmd.Run(); {
		case err != nil && out.begun:
			panic(http.ErrAbortHandler) // so that a part is not taken for the whole
		case err != nil:
			http.Error(w, fmt.Sprintf("%v: %s", err, complaint.String()), http.StatusInternalServerError)
		}
	})
}

type tracker struct {
	io.Writer
	begun bool
}

func (t *tracker) Write(p []byte) (int, error) {
	t.begun = true
	return t.Writer.Write(p)
}

const (
	storeLimit = time.Second
	dialLimit  = 3 * time.Second
)

// HistoryFetcher returns how this machine asks the others.
func HistoryFetcher(files *etcdstore.Store) historyquery.Fetch {
	return func(ctx context.Context, p historyquery.Peer, options []string) (io.ReadCloser, error) {
		host, err := daemon.NodeName()
		if err != nil {
			return nil, err
		}
		s, err := settings.Local.Load(host)
		if err != nil {
			return nil, err
		}
		return FetchHistory(ctx, s, files, p, options)
	}
}

// FetchHistory is a [historyquery.Fetch] for the node of the settings.
func FetchHistory(ctx context.Context, s *settings.Settings, files *etcdstore.Store, p historyquery.Peer, options []string) (io.ReadCloser, error) {
	address, err := netip.ParseAddr(p.Address)
	if err != nil || !s.Embedded() {
		return nil, errors.ErrUnsupported
	}
	asking, cancel := context.WithTimeout(ctx, storeLimit)
	defer cancel()
	member, err := files.KV(asking, p.Name, HistoryURLKey)
	if err != nil { // as without quorum; mostly all nodes have the same port
		member = []byte("https://" + netip.AddrPortFrom(address, s.PeerPort).String())
	}
	secure, err := s.TLS()
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, string(member)+HistoryRoute+"?"+url.Values{"option": options}.Encode(), http.NoBody)
	if err != nil {
		return nil, err
	}
	answer, err := (&http.Transport{
		TLSClientConfig: secure, DialContext: (&net.Dialer{Timeout: dialLimit}).DialContext, TLSHandshakeTimeout: dialLimit, DisableKeepAlives: true,
	}).RoundTrip(request)
	switch {
	case err != nil:
		return nil, fmt.Errorf("its member does not answer: %w", err)
	case answer.StatusCode == http.StatusOK:
		return answer.Body, nil
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusNotFound { // an older release
		return nil, errors.ErrUnsupported
	}
	said, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // as much as there is
	return nil, errors.New(strings.TrimSpace(string(said)))
}
