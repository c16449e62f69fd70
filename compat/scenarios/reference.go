package scenarios

import (
	"pveha/crm"
	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
	"pveha/simulator"
	"pveha/testbed/perlstack/perlcrm"
	"pveha/testbed/perlstack/perllrm"
)

// Reference returns the daemons that decide as the Perl stack does, for [simulator.Options.Perl].
func Reference() simulator.Daemons {
	process := &perllrm.Process{} // in the Perl stack's simulator all LRMs are one process
	return simulator.Daemons{
		CRM: func(env crm.Env, cfg crm.Config) simulator.CRM {
			return perlcrm.New(env, perlcrm.Config{NewUID: cfg.NewUID, OnChange: cfg.OnChange, MigrateOptions: cfg.MigrateOptions})
		},
		LRM: func(env lrm.Env, agent simulator.Agent) simulator.LRM {
			return perllrm.New(env, agent, perllrm.Config{Process: process})
		},
		Execute: func(env action.Env, agent simulator.Agent, o action.Command, cfg ha.ServiceConfig, configured bool) action.Outcome {
			return perllrm.Execute(env, agent, o, cfg, configured)
		},
	}
}
