# The package of the simulator, for nfpm. build.sh sets the variables, and makes
# what lies in the folder STAGE.
name: pve-ha-go-simulator
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: admin
priority: optional
maintainer: ${MAINTAINER}
license: AGPL-3.0-or-later
description: |
  simulator of the HA stack of Proxmox VE
  A simulated cluster that is controlled in the browser, with the daemons of
  pve-ha-go, and a program that plays scenarios in the terminal.
  .
  It needs no Proxmox VE, and can be installed beside pve-ha-simulator.
suggests:
  - xdg-utils
deb:
  compression: xz
contents:
  - {expand: true, src: "${STAGE}/bin/*", dst: /usr/bin/, file_info: {mode: 0755}}
  - {expand: true, src: "${STAGE}/man1/*", dst: /usr/share/man/man1/, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/copyright-simulator", dst: /usr/share/doc/pve-ha-go-simulator/copyright, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/changelog.gz", dst: /usr/share/doc/pve-ha-go-simulator/changelog.gz, file_info: {mode: 0644}}
  - {src: packaging/lintian-overrides, dst: /usr/share/lintian/overrides/pve-ha-go-simulator, file_info: {mode: 0644}}
