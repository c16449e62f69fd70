package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
	"pveha/lrm/agent"
	"pveha/lrm/pve"
	"pveha/lrm/pve/selfcheck"
	"pveha/node"
	"pveha/node/counters"
	"pveha/node/crashlog"
	"pveha/watchdogmux/wdclient"
	"pveha/watchdogmux/wdconfig"
)

const crmName = "pve-ha-crm"

// crmDefectAge is for how long repeated crashes or failed rounds of the CRM count against it.
const crmDefectAge = 10 * time.Minute

// host implements lrm.Host. Its methods read only files below /run and /proc.
type host struct {
	watchdogSocket string
	guests         *agent.Agent
	examiner       *selfcheck.Examiner
}

// examinedFiles change with the findings about the daemons and the watchdog.
var examinedFiles = []string{
	wdconfig.File, wdconfig.InheritedFile, "/run/watchdog-mux.device", node.DefaultStateDir + "/watchdog-drills.json",
	"/etc/modules", "/etc/modprobe.d/*", "/run/modprobe.d/*",
	string(crashlog.StateFileOf(crashlog.RunDir, crmName)), string(crashlog.StateFileOf(crashlog.RunDir, "pve-ha-lrm")),
	"/run/systemd/units/invocation:pve-ha-crm.service", "/run/systemd/units/invocation:watchdog-mux.service", // they exist while the units run
	"/etc/systemd/system/multi-user.target.wants", node.DefaultStateDir + "/*-incidents.json",
}

// examineHost gives the daemon its host. The ha-manager beside this program belongs to the same package.
func examineHost(ctx context.Context, cfg *pve.Config, guests *agent.Agent, profile *selfcheck.ProfileCopy) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find ha-manager: %w", err)
	}
	manager := filepath.Join(filepath.Dir(program), "ha-manager")
	examiner := selfcheck.New(selfcheck.Config{
		Command: []string{manager, "doctor", "--local", "--json"}, Inputs: examinedFiles, Profile: profile, Log: cfg.Log,
	})
	cfg.Host = host{watchdogSocket: cfg.WatchdogSocket, guests: guests, examiner: examiner}
	cfg.HostChanged = examiner.Changed()
	supervise.Go(supervise.SelfCheck, func() { examiner.Run(ctx) })
	return nil
}

func (h host) Report(renew bool) *ha.NodeReport {
	if renew {
		h.examiner.Reexamine()
	}
	return h.examiner.Report()
}

func (h host) CheckWatchdog() error { return wdclient.Probe(h.watchdogSocket) }

func (host) CheckCRM() error {
	defects, _, _ := crashlog.StateFileOf(crashlog.RunDir, crmName).Read() // doctor reports a file that cannot be read
	since := time.Now().Add(-crmDefectAge)
	switch {
	case defects.CountSince(since) >= crashlog.RepeatedCrashes:
		return errors.New("its CRM keeps crashing")
	case !daemon.IsRunning(crmName):
		return errors.New("its CRM does not run")
	case defects.RoundsFailed.After(since):
		return errors.New("the rounds of its CRM keep failing")
	case counters.AreStale(counters.DefaultDir, history.CRM):
		return errors.New("its CRM hangs")
	}
	return nil
}

func (h host) MayStillAct(sid ha.SID) bool { return h.guests.MayStillAct(sid) }
