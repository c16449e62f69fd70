// Package web has no Go code. The directory contains pve-ha-go-web: the API routes in perl, the panels in ui, and in
// manual the conversion of the pages that their Help buttons open.
//
// The tests here need only perl. Those in e2e use clusters of containers.
package web
