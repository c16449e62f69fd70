package pve

import (
	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// ShutdownPolicy returns the configured policy for the services of a node that goes down.
func (l *LRM) ShutdownPolicy() (ha.ShutdownPolicy, error) {
	dc, err := l.Datacenter()
	if err != nil {
		return "", err
	}
	if dc.HA.ShutdownPolicy == "" {
		return hacfg.DefaultShutdownPolicy, nil
	}
	return dc.HA.ShutdownPolicy, nil
}

// MaxWorkers returns how many orders may run at once.
func (l *LRM) MaxWorkers() (int, error) {
	dc, err := l.Datacenter()
	if err != nil {
		return 0, err
	}
	if dc.MaxWorkers == 0 {
		return hacfg.DefaultMaxWorkers, nil
	}
	return dc.MaxWorkers, nil
}
