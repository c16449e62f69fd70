// Package health decides when a guest that runs counts as dead, and is restarted.
package health
