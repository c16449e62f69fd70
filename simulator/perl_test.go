package simulator

import (
	"pveha/crm"
	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
	"pveha/testbed/perlstack/perlcrm"
	"pveha/testbed/perlstack/perllrm"
)

// reference returns the daemons that decide as the Perl stack does.
func reference() Daemons {
	process := &perllrm.Process{} // in the Perl stack's simulator all LRMs are one process
	return Daemons{
		CRM: func(env crm.Env, cfg crm.Config) CRM {
			return perlcrm.New(env, perlcrm.Config{NewUID: cfg.NewUID, OnChange: cfg.OnChange, MigrateOptions: cfg.MigrateOptions})
		},
		LRM: func(env lrm.Env, agent Agent) LRM {
			return perllrm.New(env, agent, perllrm.Config{Process: process})
		},
		Execute: func(env action.Env, agent Agent, o action.Command, cfg ha.ServiceConfig, configured bool) action.Outcome {
			return perllrm.Execute(env, agent, o, cfg, configured)
		},
	}
}
