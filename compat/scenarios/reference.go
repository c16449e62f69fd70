package scenarios

import (
	"pveha/compat/reference/perlcrm"
	"pveha/compat/reference/perllrm"
	"pveha/crm"
	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
	"pveha/sim"
)

// Reference returns the daemons that decide as the Perl stack does, for [sim.Options.Perl].
func Reference() sim.Daemons {
	process := &perllrm.Process{} // in the Perl stack's simulator all LRMs are one process
	return sim.Daemons{
		CRM: func(env crm.Env, cfg crm.Config) sim.CRM {
			return perlcrm.New(env, perlcrm.Config{NewUID: cfg.NewUID, OnChange: cfg.OnChange, MigrateOptions: cfg.MigrateOptions})
		},
		LRM: func(env lrm.Env, agent sim.Agent) sim.LRM {
			return perllrm.New(env, agent, perllrm.Config{Process: process})
		},
		Execute: func(env action.Env, agent sim.Agent, o action.Command, cfg ha.ServiceConfig, configured bool) action.Outcome {
			return perllrm.Execute(env, agent, o, cfg, configured)
		},
	}
}
