package action

import "pveha/internal/ha"

// outcomeOf returns the outcome of a command from the state g of the guest on node. All exit
// codes for guests come from here. listed is the node of the guest in the guest list, which
// may be slightly out of date.
func outcomeOf(cmd Command, node, listed string, g ha.Guest) Outcome {
	switch cmd.State {
	case ha.Started:
		if g.Here && g.Runs {
			return Outcome{Code: ha.ExitSuccess}
		}
	case ha.RequestStop, ha.Stopped:
		if awaitsBackup(cmd, g) {
			return Outcome{Code: ha.ExitTryAgain, Lock: g.Lock}
		}
		if !g.Runs {
			return Outcome{Code: ha.ExitSuccess} // also if it has left the node
		}
		if !g.Here {
			return Outcome{Code: ha.ExitTryAgain} // a migration is about to stop the local process
		}
	case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
		owner := listed
		if g.Here {
			owner = node
		}
		if cmd.Target != "" && owner == cmd.Target {
			return Outcome{Code: ha.ExitSuccess}
		}
		if cmd.State == ha.RequestStartBalance && g.Here && g.Runs {
			return Outcome{Code: ha.ExitIgnored} // this move is only for a guest that does not run yet
		}
	case ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze, ha.Error:
		return Outcome{Code: ha.ExitUnknownCommand}
	default:
		return Outcome{Code: ha.ExitUnknownCommand}
	}
	switch {
	case !g.Here && listed == node:
		return Outcome{Code: ha.ExitTryAgain} // it has just left, and the list will show its new node
	case !g.Here:
		return Outcome{Code: ha.ExitWrongNode}
	case g.Lock != "":
		return Outcome{Code: ha.ExitTryAgain, Lock: g.Lock}
	}
	return Outcome{Code: ha.ExitError}
}

// awaitsBackup reports whether a guest has ended, but its stop has to outlast a backup job.
func awaitsBackup(cmd Command, g ha.Guest) bool {
	return cmd.AwaitsBackup && g.Here && !g.Runs && g.Lock == ha.LockBackup
}
