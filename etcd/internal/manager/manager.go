// Package manager is ha-manager on etcd. The commands are those of package hactl. This package gives them
// their environment, finds the owner of a unit that comes under HA, and exchanges the history with other
// nodes.
package manager

import (
	"context"
	"os"

	"pveha/etcd/internal/address"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/owner"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/unit"
	"pveha/hactl"
	"pveha/hactl/doctor"
	"pveha/hactl/snapshot"
	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/version"
	hanode "pveha/node"
	"pveha/node/counters"
	"pveha/node/recorder"
	"pveha/watchdogmux/wdconfig"
)

// Main runs the command and ends the process.
func Main() {
	if version.Answer("ha-manager", os.Args[1:], os.Stdout) {
		os.Exit(0)
	}
	hactl.UseEtcd()
	os.Exit(hactl.Main(environment))
}

// environment works on a machine that is in no cluster too, for the help.
func environment() (hactl.Env, func(), error) {
	node, err := daemon.NodeName()
	if err != nil {
		return hactl.Env{}, nil, err
	}
	files, err := settings.Open()
	if err != nil {
		files = etcdstore.Unusable(err)
	}
	env := hactl.NewEnv(hactl.NodeConfig{FS: files, Node: node, Root: os.Geteuid() == 0, HistoryDir: recorder.DefaultDir, StateDir: hanode.DefaultStateDir, Settings: wdconfig.File, Fetch: HistoryFetcher(files)})
	env.Units = Owners{files}
	env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (hactl.Predictor, error) {
		return hactl.NewPredictor(ctx, s, files)
	}
	env.Exporter = hactl.Exporter{FS: files, Node: node, CountsDir: counters.DefaultDir}
	env.Machine = func(ctx context.Context) *doctor.Machine {
		m := doctor.ThisMachine(ctx)
		m.Refusal = func(name string) (string, error) {
			found := look(ctx, files, name)
			return found.Refusal, found.err()
		}
		m.DeletedPrograms = func(name string) ([]string, error) { return unit.Config{}.DeletedPrograms(ctx, name) }
		m.AddressConflicts = func() (map[ha.SID][]string, error) {
			return address.Conflicts(ctx, owner.Node{Name: node, Files: files})
		}
		return m
	}
	return env, files.Close, nil
}
