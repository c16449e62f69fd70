package member

import (
	"context"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver"

	"pveha/etcd/internal/trust"
)

// A machine that has used a join token is invited: the gate admits a certificate with its name until the machine
// has recorded its own. The key of an invitation has a lease, so that it also ends if the join breaks off. That needs
// no synchronized clocks, and works on members of releases that know nothing of it. etcd renews all leases after an
// election.

// invitationLifetime is counted from the use of the token.
const invitationLifetime = trust.Lifetime

func invite(ctx context.Context, server *etcdserver.EtcdServer, node string) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	put, err := expiringPut(ctx, server, []byte(inviteKeys+node))
	if err != nil {
		return err
	}
	_, err = server.Put(ctx, put)
	return err
}

// expiringPut returns the request that writes the key of an invitation with a new lease.
func expiringPut(ctx context.Context, server *etcdserver.EtcdServer, key []byte) (*etcdserverpb.PutRequest, error) {
	lease, err := server.LeaseGrant(ctx, &etcdserverpb.LeaseGrantRequest{TTL: int64(invitationLifetime.Seconds())})
	if err != nil {
		return nil, err
	}
	return &etcdserverpb.PutRequest{Key: key, Lease: lease.ID}, nil
}

// limitInvitations gives a lease to the invitations of releases before 0.20, which have none.
func limitInvitations(ctx context.Context, server *etcdserver.EtcdServer) error {
	invitations, err := keysBelow(ctx, server, inviteKeys)
	if err != nil {
		return err
	}
	for _, invitation := range invitations.KVs {
		if invitation.Lease != 0 {
			continue
		}
		put, err := expiringPut(ctx, server, invitation.Key)
		if err != nil {
			return err
		}
		put.IgnoreValue = true // the request then fails if the invitation has just ended
		if _, err := server.Put(ctx, put); err != nil {
			return err
		}
	}
	return nil
}

// RevokeInvitation revokes the access that a machine obtained with a join token, and reports whether it
// had such access.
func (r *Roster) RevokeInvitation(ctx context.Context, node string) (bool, error) {
	answer, err := r.Delete(ctx, inviteKeys+node)
	return err == nil && answer.Deleted > 0, err
}
