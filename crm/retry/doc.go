// Package retry decides when a service in state error is tried again.
package retry
