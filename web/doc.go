// Package web has no Go code. The directory contains pve-ha-go-web: the API routes in perl, the panels in ui, and in
// manual the conversion of the pages that their Help buttons open.
//
// Proxmox VE has no plug-in mechanism. The package therefore diverts one module that pveproxy, pvedaemon and pvesh all
// load, and replaces it with the shim perl/PVE/API2/HAConfig.pm. The shim loads Proxmox's file, and then everything
// else inside an eval. The routes are mounted only if all modules compile, and only then is a script tag added to the
// page. Each daemon records the outcome in /run, where doctor reads it.
//
// Each panel has its own file. menu.js attaches them to Proxmox's menus and contains their failures, api.js limits the
// load on pvedaemon, and markup.js encodes all text. The files are concatenated without any further build step.
//
// The tests here need only perl. Those in e2e use clusters of containers.
package web
