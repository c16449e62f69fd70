package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"pveha/etcd/internal/settings"
)

// answerLimit is the timeout of a request to etcd. It outlasts an election.
const answerLimit = 4 * time.Second

// Roster holds the list of etcd members as confirmed by a majority, and a client of the member that
// returned it.
type Roster struct {
	*clientv3.Client
	Members []*etcdserverpb.Member
}

// Ask returns the roster of the endpoint that answers first. The caller closes it.
func Ask(ctx context.Context, s *settings.Settings, endpoints []string) (*Roster, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	type result struct {
		roster *Roster
		err    error
	}
	results := make(chan result)
	for _, endpoint := range endpoints {
		go func() {
			roster, err := askOne(ctx, s, endpoint)
			results <- result{roster, err}
		}()
	}
	var first *Roster
	failures := []error{errors.New("no member of etcd answers that has a quorum")}
	for range endpoints {
		switch r := <-results; {
		case r.err != nil:
			failures = append(failures, r.err)
		case first == nil:
			first = r.roster
			cancel()
		default:
			_ = r.roster.Close() // the client has no pending writes
		}
	}
	if first != nil {
		return first, nil
	}
	if err := errors.Join(failures...); !errors.Is(err, ErrLeft) {
		return nil, err
	}
	return nil, ErrLeft
}

func askOne(ctx context.Context, s *settings.Settings, endpoint string) (*Roster, error) {
	var cause error
	client, err := dial(s, endpoint, &cause)
	if err != nil {
		return nil, err
	}
	list, err := client.MemberList(ctx)
	if err != nil {
		_ = client.Close() // the client has no pending writes
		if status.Convert(err).Message() == ErrLeft.Error() {
			err = ErrLeft
		} else if cause != nil {
			err = cause
		}
		return nil, fmt.Errorf("%s: %w", endpoint, err)
	}
	return &Roster{client, list.Members}, nil
}

// dial returns a client for use by a single goroutine. The client reports a timeout without the
// underlying error, such as a rejected certificate, so that error is stored in cause.
func dial(s *settings.Settings, endpoint string, cause *error) (*clientv3.Client, error) {
	secure, err := s.TLS()
	if err != nil {
		return nil, err
	}
	note := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, options ...grpc.CallOption) error {
		err := call(ctx, method, request, reply, conn, options...)
		if err != nil {
			*cause = errors.New(status.Convert(err).Message())
		}
		return err
	}
	return clientv3.New(clientv3.Config{
		Endpoints: []string{endpoint}, TLS: secure, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(note)},
	})
}

// Voters returns the members that are not learners.
func (r *Roster) Voters() []*etcdserverpb.Member {
	return slices.DeleteFunc(slices.Clone(r.Members), (*etcdserverpb.Member).GetIsLearner)
}

// Endpoints returns the client URLs of the voters.
func (r *Roster) Endpoints() (endpoints []string) {
	for _, m := range r.Voters() {
		endpoints = append(endpoints, m.ClientURLs...)
	}
	return endpoints
}

// Find returns the first member that matches, or nil.
func (r *Roster) Find(matches func(*etcdserverpb.Member) bool) *etcdserverpb.Member {
	if i := slices.IndexFunc(r.Members, matches); i >= 0 {
		return r.Members[i]
	}
	return nil
}

// States asks all members at once, and returns the answers by their ID.
func (r *Roster) States(ctx context.Context, s *settings.Settings) map[uint64]*clientv3.StatusResponse {
	ctx, cancel := context.WithTimeout(ctx, answerLimit/2)
	defer cancel()
	endpoints := s.Outside // the URLs that external members advertise may be plain HTTP
	if s.Embedded() {
		for _, m := range r.Members {
			endpoints = append(endpoints, m.ClientURLs...)
		}
	}
	answers := make(chan *clientv3.StatusResponse)
	for _, endpoint := range endpoints {
		go func() {
			var state *clientv3.StatusResponse
			if client, err := dial(s, endpoint, new(error)); err == nil {
				state, _ = client.Status(ctx, endpoint) // a member that fails to answer is omitted
				_ = client.Close()
			}
			answers <- state
		}()
	}
	states := map[uint64]*clientv3.StatusResponse{}
	for range endpoints {
		if state := <-answers; state != nil {
			states[state.Header.MemberId] = state
		}
	}
	return states
}

// TransferLeadership transfers the leadership from the given member, if it is the leader, to the member that
// answered. If the transfer fails, etcd holds an election.
func (r *Roster) TransferLeadership(ctx context.Context, s *settings.Settings, m *etcdserverpb.Member) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	state, err := r.Status(ctx, r.Client.Endpoints()[0])
	if err != nil || state.Leader != m.ID || len(m.ClientURLs) == 0 {
		return
	}
	if leader, err := dial(s, m.ClientURLs[0], new(error)); err == nil {
		_, _ = leader.MoveLeader(ctx, state.Header.MemberId)
		_ = leader.Close()
	}
}
