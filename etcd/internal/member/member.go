// Package member implements the two processes that make a machine a node: the embedded etcd member,
// and the attendant, which sends the node's heartbeats.
package member

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/pkg/v3/featuregate"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/features"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"google.golang.org/grpc"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/internal/ha"
)

// Run runs the embedded etcd member until ctx ends.
func Run(ctx context.Context, s *settings.Settings, log func(ha.Entry)) error {
	cfg, err := config(s)
	if err != nil {
		return err
	}
	awaitSpace(ctx, s.Place, log)
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the member was stopped while it waited
	}
	if err := barIfReplaced(ctx, s); err != nil {
		return err
	}
	if why := Barred(s); why != "" { // idle instead of exiting, or systemd would restart the process twice a second
		log(ha.Entry{Level: ha.LevelErr, Text: why})
		<-ctx.Done()
		return nil
	}
	_ = os.WriteFile(s.Place.Started(), nil, 0o600) // without the file, a restart is merely not delayed
	if err := serve(ctx, s, cfg, log); err != nil {
		return err
	}
	_ = os.Remove(s.Place.Started()) // it may not have been written
	return nil
}

func serve(ctx context.Context, s *settings.Settings, cfg *embed.Config, log func(ha.Entry)) error {
	gate := newGate(s)
	cfg.GRPCAdditionalServerOptions = append(gate.interceptors(),
		grpc.StaticStreamWindowSize(etcdstore.FlowWindow), grpc.StaticConnWindowSize(etcdstore.FlowWindow))
	// Clients are disconnected explicitly, because etcd.Close would wait seven seconds for their
	// watches, which never end.
	closing, disconnect := context.WithCancel(context.Background())
	defer disconnect()
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(logger(func(e ha.Entry) {
		if closing.Err() == nil { // etcd reports each port that it closes as a failure
			log(e)
		}
	}))
	cfg.ServiceRegister = func(clients *grpc.Server) { context.AfterFunc(closing, clients.Stop) }
	etcd, err := embed.StartEtcd(cfg)
	if err != nil {
		return fmt.Errorf("cannot start the member of etcd: %w", err)
	}
	gate.open(etcd.Server)
	ctx, stop := context.WithCancel(ctx)
	var beside sync.WaitGroup
	failed, peers := make(chan error, 2), gate.peerServer(etcd)
	defer func() {
		stop()
		disconnect()       // first, or the clients would wait for a member that no longer answers
		etcd.Server.Stop() // transfers the leadership if this member is the leader
		_ = peers.Close()  // the server has stopped, so nothing is left to send
		etcd.Close()
		beside.Wait()
	}()
	beside.Go(func() { failed <- servePeers(s, peers) })
	beside.Go(func() { failed <- (&maintainer{s: s, server: etcd.Server, log: log}).run(ctx) })
	for ready := etcd.Server.ReadyNotify(); ; ready = nil {
		select {
		case <-ready:
			log(ha.Entry{Level: ha.LevelInfo, Text: "the member of etcd serves at " + s.ClientURL()})
			admit := func(node string) ([]string, error) { return admit(ctx, etcd, node) }
			beside.Go(func() { (&trust.JoinServer{Settings: s, Admit: admit, Now: time.Now, Log: log}).Run(ctx) })
		case <-ctx.Done():
			return nil
		case err := <-failed:
			return err
		case err := <-etcd.Err():
			return fmt.Errorf("the member of etcd has failed: %w", err)
		case <-etcd.Server.StopNotify():
			return errors.New("the member of etcd has stopped: if this node was removed from the cluster, run 'pve-ha-etcd leave'")
		}
	}
}

func admit(ctx context.Context, etcd *embed.Etcd, node string) (endpoints []string, err error) {
	for _, m := range etcd.Server.Cluster().Members() {
		if m.IsLearner {
			continue
		}
		if m.Name == node {
			return nil, Taken(node)
		}
		endpoints = append(endpoints, m.ClientURLs...)
	}
	return endpoints, invite(ctx, etcd.Server, node)
}

// Taken returns the error for a node name that is already in use.
func Taken(node string) error {
	return fmt.Errorf("the cluster has a node '%s' already: give this machine another name, or run 'pve-ha-etcd leave %[1]s' on another node", node)
}

func config(s *settings.Settings) (*embed.Config, error) {
	if !s.Embedded() {
		return nil, errors.New("this node uses an existing etcd, and runs no member")
	}
	p, cfg := s.Place, embed.NewConfig()
	cfg.Name, cfg.Dir = s.Node, p.Database()
	// A member that has lost its log must neither vote again nor found a second cluster.
	first, err := os.ReadFile(p.Joining())
	if err != nil && !wal.Exist(datadir.ToWALDir(cfg.Dir)) {
		return nil, fmt.Errorf("the database in %s is gone: run 'pve-ha-etcd leave', and join again", cfg.Dir)
	}
	cfg.InitialCluster = string(first)
	if !IsInitializing(s) {
		cfg.ClusterState = embed.ClusterStateFlagExisting
	}
	// etcd derives the cluster ID from this token and the address of the first member.
	authority, err := os.ReadFile(p.CACert())
	if err != nil {
		return nil, err
	}
	cfg.InitialClusterToken = string(authority)

	at := func(text string) []url.URL {
		return []url.URL{{Scheme: "https", Host: strings.TrimPrefix(text, "https://")}}
	}
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = at(s.ClientURL()), at(s.ClientURL())
	// The port for other members is served by the gate.
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = nil, at(s.PeerURL())
	// HTTP cannot be turned off, so it is moved to a Unix socket. The client port then serves only
	// gRPC.
	cfg.ListenClientHttpUrls = []url.URL{{Scheme: "unixs", Path: filepath.Join(p.Data(), "http")}}
	cfg.EnableGRPCGateway, cfg.TlsMinVersion = false, "TLS1.3"
	// A machine with several addresses may connect from one that its certificate does not list.
	cfg.PeerTLSInfo = transport.TLSInfo{CertFile: p.Cert(), KeyFile: p.Key(), TrustedCAFile: p.CACert(), ClientCertAuth: true, SkipClientSANVerify: true}
	cfg.ClientTLSInfo = cfg.PeerTLSInfo

	// An election begins one to two seconds after the last heartbeat. PreVote keeps a returning
	// member from forcing an election.
	cfg.TickMs, cfg.ElectionMs, cfg.PreVote = 200, 1000, true
	// Each write is in the write-ahead log before it is acknowledged, so the backend database need
	// not be synced ten times a second.
	cfg.BackendBatchInterval = 5 * time.Second
	// Automatic compaction is only a fallback; the attendants compact more often.
	cfg.QuotaBackendBytes, cfg.AutoCompactionMode, cfg.AutoCompactionRetention = s.Quota, embed.CompactorModePeriodic, "10m"
	// Few log entries are kept for slow members, because they occupy memory and a full snapshot is
	// hardly larger.
	cfg.SnapshotCount, cfg.SnapshotCatchUpEntries, cfg.MaxSnapFiles, cfg.MaxWalFiles = 2000, 500, 2, 2
	cfg.WarningApplyDuration, cfg.WarningUnaryRequestDuration = time.Second, time.Second
	// A member compares its database with the others when it starts, and the leader compares all after each compaction.
	switches, mutable := cfg.ServerFeatureGate.(featuregate.MutableFeatureGate)
	if !mutable {
		return nil, errors.New("cannot turn the checks of etcd on")
	}
	return cfg, switches.SetFromMap(map[string]bool{
		string(features.InitialCorruptCheck): true, string(features.CompactHashCheck): true,
	})
}

// IsInitializing reports whether the node is the first of its cluster, and init has not finished.
func IsInitializing(s *settings.Settings) bool {
	first, err := os.ReadFile(s.Place.Joining())
	return err == nil && string(first) == Alone(s)
}

// Alone is the list of members of a new cluster.
func Alone(s *settings.Settings) string { return s.Node + "=" + s.PeerURL() }
