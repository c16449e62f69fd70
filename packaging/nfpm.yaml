# The package, for nfpm. build.sh sets the variables, and makes what lies in
# the folder STAGE.
name: pve-ha-go
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: admin
priority: optional
maintainer: ${MAINTAINER}
license: AGPL-3.0-or-later
description: |
  HA stack of Proxmox VE, written in Go
  The cluster and local resource managers, the watchdog multiplexer and the
  ha-manager command, in the place of those of pve-ha-manager, which stays
  installed: the web interface and the guests use its modules.
  .
  The daemons of both packages work together in one cluster. pve-ha-switch
  shows and changes which of them run on a node, while guests run on.
depends:
  - pve-ha-manager (>= 4.0.7~)
  - pve-ha-manager (<< 6~)
  - dpkg (>= 1.19.5)
  - systemd
suggests:
  - fence-agents-ipmilan | fence-agents
  - ipmitool
  - prometheus-node-exporter
conflicts:
  - watchdog
  - pve-ha-go-observer
replaces:
  - pve-ha-go-observer
scripts:
  postinstall: packaging/scripts/postinst
  preremove: packaging/scripts/prerm
  postremove: packaging/scripts/postrm
deb:
  compression: xz
  triggers:
    interest_noawait: # a new release of the modules there; see postinst
      - /usr/share/perl5/PVE/HA
contents:
  - {expand: true, src: "${STAGE}/sbin/pve-ha-switch", dst: /usr/sbin/pve-ha-switch, file_info: {mode: 0755}}
  - {expand: true, src: "${STAGE}/libexec/*", dst: /usr/libexec/pveha/, file_info: {mode: 0755}}
  - {expand: true, src: "${STAGE}/docs/*", dst: /usr/share/pve-ha-go/docs/, file_info: {mode: 0644}}
  - {src: "packaging/units/*", dst: /usr/share/pve-ha-go/units/, file_info: {mode: 0644}}
  - {src: "packaging/monitoring/pve-ha-metrics.*", dst: /usr/lib/systemd/system/, file_info: {mode: 0644}}
  - {src: packaging/drain/pve-ha-drain.service, dst: /usr/lib/systemd/system/pve-ha-drain.service, file_info: {mode: 0644}}
  - {src: packaging/seal/pve-ha-seal.service, dst: /usr/lib/systemd/system/pve-ha-seal.service, file_info: {mode: 0644}}
  - {src: packaging/monitoring/alerts.yml, dst: /usr/share/pve-ha-go/monitoring/alerts.yml, file_info: {mode: 0644}}
  - {src: packaging/monitoring/dashboard.json, dst: /usr/share/pve-ha-go/monitoring/dashboard.json, file_info: {mode: 0644}}
  - {src: "node/notify/templates/*", dst: /usr/share/pve-manager/templates/default/, file_info: {mode: 0644}}
  - {dst: /usr/share/pve-ha-go/perl, type: dir}
  - {expand: true, src: "${STAGE}/man8/*", dst: /usr/share/man/man8/, file_info: {mode: 0644}}
  - {src: packaging/completions/pve-ha-switch, dst: /usr/share/bash-completion/completions/pve-ha-switch, file_info: {mode: 0644}}
  - {src: packaging/completions/_pve-ha-switch, dst: /usr/share/zsh/vendor-completions/_pve-ha-switch, file_info: {mode: 0644}}
  - {src: "*.md", dst: /usr/share/doc/pve-ha-go/, file_info: {mode: 0644}}
  - {src: "docs/*", dst: /usr/share/doc/pve-ha-go/docs, file_info: {mode: 0644}} # a slash after dst would flatten the folders
  - {expand: true, src: "${STAGE}/copyright", dst: /usr/share/doc/pve-ha-go/copyright, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/changelog.gz", dst: /usr/share/doc/pve-ha-go/changelog.gz, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/lintian-overrides", dst: /usr/share/lintian/overrides/pve-ha-go, file_info: {mode: 0644}}
