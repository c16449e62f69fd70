# The package, for nfpm. build.sh sets the variables, and makes what lies in the folder STAGE.
name: pve-ha-go-etcd
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: admin
priority: optional
maintainer: ${MAINTAINER}
license: AGPL-3.0-or-later
description: |
  failover of systemd units between machines, with fencing
  The HA stack of Proxmox VE, written in Go, for plain Linux machines. Each
  node runs a member of etcd, and is reset by its watchdog before another
  starts its services.
  .
  Nothing starts before "pve-ha-etcd init" or "pve-ha-etcd join".
depends:
  - systemd (>= 240)
  - dbus
recommends:
  - kmod
suggests:
  - fence-agents-ipmilan | fence-agents
  - ipmitool
  - prometheus-node-exporter
conflicts:
  - pve-ha-go
  - pve-ha-manager
  - watchdog
scripts:
  postinstall: etcd/packaging/scripts/postinst
  preremove: etcd/packaging/scripts/prerm
  postremove: etcd/packaging/scripts/postrm
deb:
  compression: gzip # xz takes longer than the build
contents:
  - {expand: true, src: "${STAGE}/libexec/*", dst: /usr/libexec/pveha/, file_info: {mode: 0755}}
  - {type: symlink, src: pve-ha-etcd, dst: /usr/libexec/pveha/ha-manager, file_info: {mode: 0777}}
  - {type: symlink, src: ../libexec/pveha/pve-ha-etcd, dst: /usr/sbin/pve-ha-etcd, file_info: {mode: 0777}}
  - {type: symlink, src: ../libexec/pveha/pve-ha-etcd, dst: /usr/sbin/pve-ha-crm, file_info: {mode: 0777}}
  - {type: symlink, src: ../libexec/pveha/pve-ha-etcd, dst: /usr/sbin/pve-ha-lrm, file_info: {mode: 0777}}
  - {type: symlink, src: ../libexec/pveha/pve-ha-etcd, dst: /usr/sbin/ha-manager, file_info: {mode: 0777}}
  - {type: symlink, src: ../libexec/pveha/watchdog-mux, dst: /usr/sbin/watchdog-mux, file_info: {mode: 0777}}
  - {src: "etcd/packaging/units/*", dst: /usr/lib/systemd/system/, file_info: {mode: 0644}}
  - {src: "packaging/monitoring/pve-ha-metrics.*", dst: /usr/lib/systemd/system/, file_info: {mode: 0644}}
  - {src: packaging/monitoring/alerts.yml, dst: /usr/share/pve-ha-go/monitoring/alerts.yml, file_info: {mode: 0644}}
  - {src: packaging/monitoring/dashboard.json, dst: /usr/share/pve-ha-go/monitoring/dashboard.json, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/man/*.1.gz", dst: /usr/share/man/man1/, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/man/*.8.gz", dst: /usr/share/man/man8/, file_info: {mode: 0644}}
  - {src: etcd/packaging/completions/pve-ha-etcd, dst: /usr/share/bash-completion/completions/pve-ha-etcd, file_info: {mode: 0644}}
  - {src: etcd/packaging/completions/_pve-ha-etcd, dst: /usr/share/zsh/vendor-completions/_pve-ha-etcd, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/man/ha-manager.bash", dst: /usr/share/bash-completion/completions/ha-manager, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/man/_ha-manager", dst: /usr/share/zsh/vendor-completions/_ha-manager, file_info: {mode: 0644}}
  - {src: "*.md", dst: /usr/share/doc/pve-ha-go-etcd/, file_info: {mode: 0644}}
  - {src: "docs/*", dst: /usr/share/doc/pve-ha-go-etcd/docs, file_info: {mode: 0644}} # a slash after dst would flatten the folders
  - {expand: true, src: "${STAGE}/copyright", dst: /usr/share/doc/pve-ha-go-etcd/copyright, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/changelog.gz", dst: /usr/share/doc/pve-ha-go-etcd/changelog.gz, file_info: {mode: 0644}}
  - {src: packaging/lintian-overrides, dst: /usr/share/lintian/overrides/pve-ha-go-etcd, file_info: {mode: 0644}}
