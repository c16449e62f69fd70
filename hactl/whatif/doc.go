// Package whatif predicts where services would go if nodes failed, rebooted or went into
// maintenance, or if the configuration changed, and explains why a service is where it is. It runs
// the code of the CRM on a snapshot of the cluster, in memory and with a simulated clock. It only
// gets read access, so it cannot change the cluster.
package whatif
