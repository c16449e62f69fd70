# The package of the observer, for nfpm. build.sh sets the variables, and makes
# what lies in the folder STAGE.
name: pve-ha-go-observer
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: admin
priority: optional
maintainer: ${MAINTAINER}
license: AGPL-3.0-or-later
description: |
  observer for the HA stack of Proxmox VE
  It watches a cluster that runs pve-ha-manager, and changes nothing in it. It
  checks the configuration, predicts what the loss of a node would cause, keeps
  a history, and compares the decisions of the master with those of pve-ha-go.
depends:
  - systemd
suggests:
  - pve-ha-manager
scripts:
  postinstall: packaging/observer/postinst
  postremove: packaging/observer/postrm
deb:
  compression: xz
contents:
  - {expand: true, src: "${STAGE}/observer/pve-ha-observer", dst: /usr/sbin/pve-ha-observer, file_info: {mode: 0755}}
  - {expand: true, src: "${STAGE}/libexec/pve-ha-exposition", dst: /usr/libexec/pve-ha-observer/pve-ha-exposition, file_info: {mode: 0755}}
  - {src: packaging/observer/pve-ha-observer.service, dst: /usr/lib/systemd/system/pve-ha-observer.service, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/observer/pve-ha-observer.8.gz", dst: /usr/share/man/man8/pve-ha-observer.8.gz, file_info: {mode: 0644}}
  - {src: docs/tasks/watch.md, dst: /usr/share/doc/pve-ha-go-observer/watch.md, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/observer/copyright", dst: /usr/share/doc/pve-ha-go-observer/copyright, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/changelog.gz", dst: /usr/share/doc/pve-ha-go-observer/changelog.gz, file_info: {mode: 0644}}
  - {src: packaging/lintian-overrides, dst: /usr/share/lintian/overrides/pve-ha-go-observer, file_info: {mode: 0644}}
