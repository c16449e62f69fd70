package fenceagent

import (
	"cmp"
	"fmt"
	"strconv"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// Advice returns warnings about the arguments in one line of fence.cfg that have no effect. Such
// arguments do not make a device unusable.
func (m *Metadata) Advice(args []string) (texts []string) {
	given := map[*Parameter]string{}
	for _, arg := range args {
		p, value, err := m.Option(arg)
		if err != nil {
			continue
		}
		before, again := given[p]
		given[p] = value
		switch {
		case again && before != value:
			texts = append(texts, "'"+p.Name+"' appears twice in the line, perhaps under another name, and only the last counts")
		case p.Withheld():
			texts = append(texts, "'"+p.Name+"' is not passed on: the agent could log passwords or hide errors")
		case p.Name == "action" && value != string(fence.Off):
			texts = append(texts, "'action' has no effect: see 'power-on' in fence-options.cfg")
		case p.Content.Type == "boolean" && !isOn(value) && !isOff(value):
			texts = append(texts, "'"+p.Name+"' has no effect: a flag is 1 or 0")
		case p.Name == "disable_timeout" && isOn(value):
			texts = append(texts, "despite 'disable_timeout' the agent is killed after the 'timeout' of fence-options.cfg")
		}
	}
	return texts
}

// Slowness returns a warning if the arguments let an "off" take longer than the timeout, or "". The
// agents sleep for "delay", log in, switch the power, sleep for "power_wait", and then poll the
// state "power_timeout" times, at least a second apart (lib/fencing.py.py,
// async_set_multi_power_fn).
func (m *Metadata) Slowness(args []string, timeout ha.Seconds) string {
	options, _ := m.options(args)
	var sum, usual float64
	for _, name := range []string{"delay", "login_timeout", "power_wait", "power_timeout"} {
		if p := m.Parameter(name); p != nil {
			given, _ := strconv.ParseFloat(cmp.Or(options[p.Name], p.Content.Default), 64) // the agent refuses what is no number
			byDefault, _ := strconv.ParseFloat(p.Content.Default, 64)
			sum, usual = sum+given, usual+byDefault
		}
	}
	if sum <= float64(timeout) || sum <= usual && timeout >= hacfg.DefaultFenceOptions().Timeout { // defaults get no advice
		return ""
	}
	return fmt.Sprintf("'delay', 'login_timeout', 'power_wait' and 'power_timeout' add up to %.0f s,"+
		" but the agent is killed after %d s: raise 'timeout' in fence-options.cfg", sum, timeout)
}
