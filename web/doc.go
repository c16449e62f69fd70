// Package web has no Go code. The directory contains pve-ha-go-web: the API routes in perl, and the panels in ui.
//
// The tests here need only perl. Those in e2e use clusters of containers.
package web
