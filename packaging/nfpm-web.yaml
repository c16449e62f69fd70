# The package for the web interface, for nfpm. build.sh sets the variables, and creates
# the files in the directory STAGE.
name: pve-ha-go-web
arch: all
platform: linux
version: ${VERSION}
version_schema: none
section: admin
priority: optional
maintainer: ${MAINTAINER}
license: AGPL-3.0-or-later
description: |
  HA panels and API routes of pve-ha-go for Proxmox VE
  It adds health checks, history, the configuration of fencing, policies, drains
  and cluster reboots to the web interface and the REST API of Proxmox VE, and
  uses their login and permissions.
  With pve-ha-go-observer it is read-only.
depends:
  # apt picks the first one, and installing panels must not replace the HA stack.
  - pve-ha-go-observer (>= ${VERSION}) | pve-ha-go (>= ${VERSION})
  - pve-manager (>= 8.0~)
  - libjson-perl
  - perl
  - systemd
scripts:
  preinstall: packaging/web/preinst
  postinstall: packaging/web/postinst
  postremove: packaging/web/postrm
deb:
  compression: xz
  fields: # nfpm expands no variable under "breaks"
    # The routes prefer pve-ha-go to the observer, so a new observer does not make up for an old pve-ha-go.
    Breaks: pve-ha-go (<< ${VERSION})
contents:
  - {src: web/perl/PVE/API2/HAConfig.pm, dst: /usr/share/pve-ha-go-web/HAConfig.pm, file_info: {mode: 0644}} # see postinst
  - {src: "web/perl/PVEHAGo/*", dst: /usr/share/perl5/PVEHAGo, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/web/pve-ha-go.js", dst: /usr/share/pve-manager/js/pve-ha-go.js, file_info: {mode: 0644}}
  - {src: web/ui/pve-ha-go.css, dst: /usr/share/pve-manager/css/pve-ha-go.css, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/web/manual/*", dst: /usr/share/pve-docs/pve-ha-go, file_info: {mode: 0644}} # pveproxy serves /pve-docs
  - {src: packaging/web/tmpfiles.conf, dst: /usr/lib/tmpfiles.d/pve-ha-go-web.conf, file_info: {mode: 0644}}
  - {src: docs/tasks/web.md, dst: /usr/share/doc/pve-ha-go-web/tasks/web.md, file_info: {mode: 0644}}
  - {src: docs/reference/api.md, dst: /usr/share/doc/pve-ha-go-web/reference/api.md, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/web/copyright", dst: /usr/share/doc/pve-ha-go-web/copyright, file_info: {mode: 0644}}
  - {expand: true, src: "${STAGE}/web/changelog.gz", dst: /usr/share/doc/pve-ha-go-web/changelog.gz, file_info: {mode: 0644}}
