package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/hactl/cmdline"
)

// A machine joins as a learner, which has no vote, and is promoted when it has the whole database. So a
// join that breaks off costs no quorum. It keeps its certificate, and can be repeated with its token until
// its invitation expires. After that it needs a new token.

func (m *Machine) join(ctx context.Context, p cmdline.Params) error {
	if p.Has("token") == p.Has("endpoints") {
		return cmdline.Misuse("give either a token, which 'pve-ha-etcd token' prints on a node, or --endpoints")
	}
	old, err := m.begun()
	if err != nil {
		return err
	}
	if p.Has("endpoints") {
		s, err := m.wanted(p, netip.AddrPort{})
		if err != nil {
			return err
		}
		return m.useOutside(ctx, old, s, nil)
	}
	word := p.Get("token")
	if word == "-" {
		word, _ = bufio.NewReader(io.LimitReader(m.In, 1<<10)).ReadString('\n') // then it is no token
	}
	token, err := trust.ParseToken(word)
	if err != nil {
		return err
	}
	s, err := m.wanted(p, token.JoinAddr)
	if err != nil {
		return err
	}
	authority, err := trust.LoadAuthority(m.Place)
	hasKey := err == nil
	known := authority.Pin() == token.Pin && (hasKey || s.Witness && trust.Certified(s))
	if old != nil && (!known || old.Witness != s.Witness) {
		return errOtherJoin
	}
	if known && isRefused(ctx, cmp.Or(old, s)) { // start over, which needs an unused token
		if err := m.reset(ctx); err != nil {
			return err
		}
		old = nil
		known = false
	}
	if old != nil {
		if voter, err := m.votes(ctx, old); err != nil {
			return err
		} else if voter {
			return m.complete(ctx, old)
		}
		if err := m.withdraw(ctx, old); err != nil {
			return err
		}
	}
	if err := checkPorts(ctx, s); err != nil {
		return err
	}
	if !known {
		if err := token.Join(ctx, s); err != nil {
			return err
		}
	} else if hasKey {
		if err := authority.Install(s); err != nil {
			return err
		}
	}
	if err := m.becomeVoter(ctx, s); err != nil {
		return fmt.Errorf("%w\nThe same command can be run again", err)
	}
	return m.complete(ctx, s)
}

// others asks the members of the other nodes.
func others(ctx context.Context, s *settings.Settings) (*member.Roster, error) {
	return member.Ask(ctx, s, s.Endpoints()[1:])
}

// isRefused reports whether the other nodes no longer admit the certificate of an earlier try.
func isRefused(ctx context.Context, s *settings.Settings) bool {
	roster, err := others(ctx, s)
	if err == nil {
		_ = roster.Close() // it has only read
	}
	return errors.Is(err, member.ErrLeft)
}

func isOf(s *settings.Settings) func(*etcdserverpb.Member) bool {
	return func(m *etcdserverpb.Member) bool { return slices.Contains(m.PeerURLs, s.PeerURL()) }
}

// votes reports whether the member of an earlier try was promoted. The others may need it for their quorum.
func (m *Machine) votes(ctx context.Context, s *settings.Settings) (voter bool, err error) {
	if err := m.Systemctl(ctx, "enable", "--now", memberUnit); err != nil {
		return false, err
	}
	err = m.retry(ctx, func(ctx context.Context) error {
		roster, err := others(ctx, s)
		if err != nil {
			return err
		}
		voter = slices.ContainsFunc(roster.Voters(), isOf(s))
		_ = roster.Close() // it has only read
		return nil
	})
	return voter, err
}

// withdraw takes the member of a node that has not finished joining out of etcd, and only then stops it.
func (m *Machine) withdraw(ctx context.Context, s *settings.Settings) error {
	if err := m.removeMember(ctx, s, s.Endpoints()[1:], isOf(s)); err != nil {
		return err
	}
	return m.reset(ctx)
}

func (m *Machine) becomeVoter(ctx context.Context, s *settings.Settings) error {
	if err := m.reset(ctx); err != nil {
		return err
	}
	id, members, err := m.addLearner(ctx, s)
	if err != nil {
		return fmt.Errorf("the cluster takes no member: %w", err)
	}
	if err = m.startMember(ctx, s, members); err == nil {
		err = m.promote(ctx, s, id)
	}
	if err != nil {
		return errors.Join(err, m.withdraw(context.WithoutCancel(ctx), s))
	}
	return nil
}

// addLearner returns the ID of the new member, and the list for its first start. etcd has one learner at a
// time. One that stays for longer than a join can take was left by a machine that has failed.
func (m *Machine) addLearner(ctx context.Context, s *settings.Settings) (id uint64, members string, err error) {
	seen := map[uint64]time.Time{}
	patient := *m
	patient.Patience *= 3
	err = patient.retry(ctx, func(ctx context.Context) error {
		roster, err := others(ctx, s)
		if err != nil {
			return err
		}
		defer roster.Close()
		for _, voter := range roster.Voters() {
			if voter.Name == s.Node {
				return final{member.Taken(s.Node)}
			} else if isOf(s)(voter) {
				return final{fmt.Errorf("node '%s' has the address %s", voter.Name, s.Address)}
			}
		}
		if learner := roster.Find((*etcdserverpb.Member).GetIsLearner); learner != nil {
			seen[learner.ID] = cmp.Or(seen[learner.ID], time.Now())
			if !isOf(s)(learner) && time.Since(seen[learner.ID]) < m.Patience*3/2 {
				return fmt.Errorf("the machine at %v is joining", learner.PeerURLs)
			}
			if _, err := roster.MemberRemove(ctx, learner.ID); err != nil {
				return err
			}
		}
		added, err := roster.MemberAddAsLearner(ctx, []string{s.PeerURL()})
		if errors.Is(err, rpctypes.ErrUnhealthy) {
			return fmt.Errorf("with one more it would have no quorum: start the dead nodes, or remove them with 'leave NODE' (%w)", err)
		} else if err != nil {
			return err
		}
		list := []string{member.Alone(s)}
		for _, other := range slices.DeleteFunc(added.Members, isOf(s)) {
			list = append(list, fmt.Sprintf("id-%x=%s", other.ID, other.PeerURLs[0])) // etcd relies on the URLs
		}
		id, members = added.Member.ID, strings.Join(list, ",")
		return nil
	})
	return id, members, err
}

// promote gives the learner a vote. It waits until the learner has published its name, which shows that it
// and the leader can reach each other.
func (m *Machine) promote(ctx context.Context, s *settings.Settings, id uint64) error {
	return m.retry(ctx, func(ctx context.Context) error {
		roster, err := others(ctx, s)
		if err != nil {
			return err
		}
		defer roster.Close()
		switch own := roster.Find(func(m *etcdserverpb.Member) bool { return m.ID == id }); {
		case own == nil:
			return final{errors.New("the new member was removed")}
		case own.Name == "":
			return fmt.Errorf("the new member does not start, or its port %d cannot be reached: see 'journalctl -u pve-ha-member'", s.PeerPort)
		case slices.ContainsFunc(roster.Voters(), func(v *etcdserverpb.Member) bool { return v.Name == s.Node && v.ID != id }):
			return final{member.Taken(s.Node)}
		case own.IsLearner:
			if _, err := roster.MemberPromote(ctx, id); err != nil {
				return err
			}
		}
		return s.Remember(roster.Endpoints())
	})
}

// complete registers the machine as a node once its member has a vote.
func (m *Machine) complete(ctx context.Context, s *settings.Settings) error {
	if err := m.enroll(ctx, s, nil, true); errors.As(err, new(final)) {
		return errors.Join(err, m.withdraw(ctx, s))
	} else if err != nil {
		return fmt.Errorf("%w\nThe same command can be run again", err)
	}
	return m.finish(ctx, s)
}
