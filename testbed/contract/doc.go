// Package contract is a test suite for the environment of the daemons. It tests what
// crm.Env and lrm.Env guarantee in addition to the types of their methods. Every
// environment, simulated or real, must pass it as a [World], so results from the
// simulator also apply to a real cluster.
//
// A second suite is the contract of a cluster store, pmxcfs or etcd, as an [FSWorld]: what a
// node can rely on when others use the same files and locks. The first suite tests what
// the daemons use, the second what the real environment is built on.
//
// It links package testing and belongs in tests.
package contract
