// Package prefer says which of the allowed nodes suit a guest.
package prefer
