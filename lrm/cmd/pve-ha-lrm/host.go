package main

import (
	"errors"
	"time"

	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/lrm/agent"
	"pveha/node/crashlog"
	"pveha/watchdogmux/wdclient"
)

const crmName = "pve-ha-crm"

// crmDefectAge is for how long repeated crashes or failed rounds of the CRM count against it.
const crmDefectAge = 10 * time.Minute

// host implements lrm.Host. It reads only files below /run and /proc.
type host struct {
	watchdogSocket string
	guests         *agent.Agent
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
	}
	return nil
}

func (h host) MayStillAct(sid ha.SID) bool { return h.guests.MayStillAct(sid) }
