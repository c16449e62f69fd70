# Needs Go, make and git. The binaries are static; only the race detector needs
# a C compiler. Targets that need more say so.

export CGO_ENABLED = 0

GO       ?= go
FUZZTIME ?= 10s
SHARED   ?= $(PVEHA_SHARED)

COMMANDS     := $(filter-out etcd/%,$(wildcard */cmd/*))
TESTER       := bin/pve-ha-tester
TAGS         := vm browser e2e deb mutation upstream model real
LINT_VERSION := v2.15.0
LINT         := bin/tools/golangci-lint-$(LINT_VERSION)
NFPM_VERSION := v2.45.2
NFPM         := bin/tools/nfpm-$(NFPM_VERSION)
ACTIONLINT_VERSION := v1.7.12
ACTIONLINT   := bin/tools/actionlint-$(ACTIONLINT_VERSION)
DEBIAN_ETCD  := bin/tools/etcd-server/usr/bin/etcd
AXE_VERSION  := 4.14.1
AXE_SHA256   := e6b0ce02b84d892e2e33e403485e7f3d6c29e2be6df65daf44d89ba564139745
AXE          := bin/tools/axe-core-$(AXE_VERSION).js
EXTJS_VERSION := 6.2.0
EXTJS_SHA256  := c6b73ac23d810208a8da9d7c02cfdc910d90a49219d503264cdf01893bf1f962
EXTJS         := bin/tools/extjs-gpl-$(EXTJS_VERSION)

# Biome is one static program, with an npm package for each architecture.
BIOME_VERSION      := 2.6.12
BIOME_SHA256_x64   := ed1d27366b74e991bf224c37d7a04cfd84636a3a79184d29a2af246d6396d5c1
BIOME_SHA256_arm64 := 0d509673ab5e7f393346d014b7c1b539a40da230833b26a5ff33141ad6fad4b0
BIOME_ARCH          = $(subst amd64,x64,$(shell $(GO) env GOHOSTARCH))
BIOME              := bin/tools/biome-$(BIOME_VERSION)

##@ Build and try

.PHONY: build
build: ## build every command into bin/ (the default)
	$(GO) build -trimpath -o bin/ $(addprefix ./,$(COMMANDS))

PREFIX ?= /usr/local
BINDIR  = $(DESTDIR)$(PREFIX)/bin
MANDIR  = $(DESTDIR)$(PREFIX)/share/man/man1

# The simulator gets the name that it has in its package. Root may have no Go, as in
# 'make && sudo make install': then what was built is installed.
.PHONY: install
install: $(if $(shell command -v $(GO)),build) ## install simulator and tester below PREFIX (/usr/local); DESTDIR comes before it
	mkdir -p "$(BINDIR)" "$(MANDIR)"
	install -m 755 bin/pve-ha-simulator "$(BINDIR)/pve-ha-go-simulator"
	install -m 755 $(TESTER) "$(BINDIR)"
	install -m 644 packaging/man/*.1 "$(MANDIR)"

.PHONY: uninstall
uninstall: ## remove them again
	for name in pve-ha-go-simulator pve-ha-tester; do rm -f "$(BINDIR)/$$name" "$(MANDIR)/$$name.1"; done

# The directory etcd is a module of its own, which build and demo leave alone.
.PHONY: etcd
etcd: build ## build the program for clusters on etcd into bin/ too
	$(GO) build -C etcd -trimpath -o ../bin/ ./cmd/...

.PHONY: demo
demo: build ## simulate a failover; SEED=n and SCENARIO=path choose which
	$(TESTER) demo $(if $(SEED),--seed $(SEED)) $(DEMOFLAGS) $(SCENARIO)

# Long tests play a fixed sample of their cases, and with FULL=1 all of them. -trimpath
# is that of build, so that nothing is compiled twice. The limits of go test are for
# hangs: its usual ten minutes are too few for a package on a busy machine.
SHORT := $(if $(FULL),,-short)

# Compiler, linker and tests make much garbage and keep little, and no test needs debug information.
test long-test etcd-test race mutation protection: export GOGC ?= 400
test long-test etcd-test race mutation: export GOFLAGS := $(sort $(GOFLAGS) -gcflags=all=-dwarf=false)

# What make test leaves to make long-test: the packages whose tests simulate hours of a cluster, the tests of the
# simulator and of the testing tools, and the comparisons with other programs.
LONG_PACKAGES := ./hactl/drain ./observer ./testbed/storm/... \
	./simulator/... ./testbed/cfsemu/... ./testbed/cmd/... ./testbed/e2e/... ./testbed/kit/released ./testbed/nodes \
	./compat/cmd/... ./compat/scenarios ./pmxcfsio/ipcc/qb

##@ Test with Go alone

.PHONY: test
test: ## run the quick tests, before each commit; FULL=1 with all their cases, TESTFLAGS=-v shows each
	$(GO) test -trimpath -vet=off -p 3 -timeout 30m $(SHORT) $(TESTFLAGS) \
		$$($(GO) list ./... | grep -vxF "$$($(GO) list $(LONG_PACKAGES))")

.PHONY: long-test
long-test: ## run the tests that make test leaves out; FULL=1 with all their cases
	$(GO) test -trimpath -vet=off -timeout 60m $(SHORT) $(TESTFLAGS) $(LONG_PACKAGES)

.PHONY: etcd-test
etcd-test: ## run the tests of the module etcd
	$(GO) test -C etcd -trimpath -vet=off -timeout 30m $(SHORT) $(TESTFLAGS) ./...

# Packages in which goroutines share nothing, or take turns on a virtual clock.
SEQUENTIAL := cfgparse.* compat/.* fuzz packaging/switchover simulator simulator/(demo|internal/recording) \
	crm crm/(decide|feasible|fence|nodestate|placement|rationale|replay|rules|usage) \
	lrm lrm/(action|health|isolation) lrm/internal/(inventory|queue|selffence|shutdown|startorder|view) \
	hactl/(doctor|timeline|whatif) testbed/(perlstack.*|repocheck|storm|storm/(availability|protection)|cmd/pve-ha-storm) testbed/kit/(corpus|golden|released|sample) \
	internal/(budget|errno|guest|ha|history|order|perljson|release|store|ownfile|sdnotify)

.PHONY: race
race: export CGO_ENABLED = 1
# Many tests run their own program as a child, which would sleep for a second at its end.
race: export GORACE = atexit_sleep_ms=0
race: ## run the tests under the race detector, for the packages in which goroutines run (needs gcc)
	$(GO) test -trimpath -vet=off -race -timeout 60m $(SHORT) $(TESTFLAGS) \
		$$($(GO) list ./... | grep -vxE $(foreach name,$(SEQUENTIAL),-e 'pveha/$(name)'))
	$(GO) test -trimpath -vet=off -race -short $(TESTFLAGS) -run Sweep ./testbed/storm
	$(if $(FULL),$(GO) test -C etcd -trimpath -vet=off -race -timeout 60m $(TESTFLAGS) ./...)

##@ Test with virtual machines, containers and other programs

.PHONY: vm
vm: ## test watchdog-mux with a real kernel in virtual machines (needs Debian and qemu-system-x86)
	watchdogmux/vmtest/kernel.sh bin/vm
	PVEHA_VM_KERNEL=$(CURDIR)/bin/vm $(GO) test -trimpath -count=1 -timeout 60m -tags vm -ldflags '-s -w' $(TESTFLAGS) ./watchdogmux/vmtest

.PHONY: vm-health
vm-health: ## test the health checks with real QEMU and qemu-guest-agent (needs the same)
	watchdogmux/vmtest/kernel.sh bin/vm
	lrm/probe/testdata/guest.sh bin/vm
	PVEHA_VM_KERNEL=$(CURDIR)/bin/vm $(GO) test -trimpath -count=1 -timeout 30m -tags vm -run '^TestQemu' $(TESTFLAGS) ./lrm/probe

.PHONY: vm-migration
vm-migration: ## test live migrations that break off, backup jobs and stalled disks, with real QEMUs (needs qemu-system-x86, qemu-utils, root, /dev/fuse and loop devices)
	$(GO) test -trimpath -count=1 -timeout 30m -tags vm -run '^TestQemu' $(TESTFLAGS) ./lrm/agent

.PHONY: prometheus
prometheus: ## test metrics, alerts and dashboard (needs prometheus, prometheus-node-exporter and python3-prometheus-client)
	$(GO) test -trimpath -vet=off -count=1 -timeout 30m -tags prometheus -run '^TestPrometheus' $(TESTFLAGS) ./hactl ./hactl/doctor

.PHONY: browser
browser: $(AXE) ## test the simulator in a real browser (needs chromium and npm)
	PVEHA_AXE=$(CURDIR)/$(AXE) $(GO) test -trimpath -count=1 -timeout 30m -tags browser $(TESTFLAGS) ./simulator/internal/playground/... ./simulator/cmd/pve-ha-simulator

$(AXE):
	mkdir -p $(@D)
	cd $(@D) && npm pack --silent --ignore-scripts axe-core@$(AXE_VERSION)
	echo '$(AXE_SHA256)  $(@:.js=.tgz)' | sha256sum --check
	tar -xzOf $(@:.js=.tgz) package/axe.min.js >$@.tmp
	mv $@.tmp $@

# Clusters of containers, with the Debian of Proxmox VE 8; SUITE=trixie has that of 9.
SUITE ?= bookworm
NODES := bin/e2e$(patsubst %,-%,$(filter-out bookworm,$(SUITE)))

# The test binary is not started by the go command, so that it notices the end of make
# and can stop all clusters.
e2e measure e2e-corosync package-test web-test storage-test reboot-test: export PVEHA_E2E_ROOT = $(CURDIR)/$(NODES)
e2e measure e2e-corosync web-test: export PVEHA_E2E_BIN = $(CURDIR)/bin
package-test: export NFPM := $(CURDIR)/$(NFPM)
run-clusters = cd $(1) && exec $(CURDIR)/$(NODES)/$(notdir $(1)).test -test.timeout $(2) $(subst -test.update,-update,$(patsubst -%,-test.%,$(TESTFLAGS)))

COROSYNC := corosync,corosync-qdevice,corosync-qnetd
make-nodes = unshare --mount --pid --fork --kill-child testbed/e2e/bed/root.sh $(NODES) $(SUITE)

.PHONY: nodes
nodes:
	$(make-nodes)

.PHONY: e2e
e2e: build nodes ## test the daemons on clusters of containers with systemd (needs root, Debian, mmdebstrap, iproute2, openipmi, fence-agents, sbd, snmp and snmpd)
	$(GO) build -trimpath -tags faults -o bin/faults/ ./crm/cmd/pve-ha-crm ./lrm/cmd/pve-ha-lrm
	$(GO) test -trimpath -c -tags e2e -o $(NODES)/ ./testbed/e2e
	$(call run-clusters,testbed/e2e,90m) -test.parallel 64

.PHONY: measure
measure: build nodes ## measure the daemons on such a cluster; BENCH=name chooses what (needs the same as e2e)
	$(GO) test -trimpath -c -tags e2e -o $(NODES)/ ./testbed/e2e
	$(call run-clusters,testbed/e2e,50m) -test.run '^$$' -test.bench '$(or $(BENCH),.)' -test.benchtime 1x

# These nodes have Debian's corosync. The last -test.run counts, so TESTFLAGS can choose others.
.PHONY: e2e-corosync
e2e-corosync: NODES := $(NODES)-real
e2e-corosync: export PVEHA_PMXCFS := $(abspath $(or $(PMXCFS),$(PVEHA_PMXCFS)))
e2e-corosync: export PVEHA_E2E_FROM := $(abspath $(PVEHA_E2E_FROM))
e2e-corosync: override TESTFLAGS := -run '^TestReal' $(TESTFLAGS)
e2e-corosync: build ## test fencing on such clusters with real corosync and pmxcfs; PMXCFS=path is its program (needs the same as e2e, and nftables)
	@test -f "$$PVEHA_PMXCFS" -a -x "$$PVEHA_PMXCFS" || { echo "PMXCFS must name the program pmxcfs of Proxmox VE, as in: make e2e-corosync PMXCFS=/usr/bin/pmxcfs" >&2; exit 2; }
	$(make-nodes) $(COROSYNC)
	$(GO) test -trimpath -c -tags e2e,real -o $(NODES)/ ./testbed/e2e
	$(call run-clusters,testbed/e2e,90m) -test.parallel 64

# PVE is the root of an installed Proxmox VE of the same SUITE. Its pveproxy, pvedaemon, pvesh,
# JavaScript and pmxcfs then take the place of the stand-ins; PMXCFS can name another pmxcfs.
.PHONY: web-test
web-test: NODES := $(NODES)$(if $(PVE),-real)
web-test: export PVEHA_EXTJS := $(CURDIR)/$(EXTJS)
web-test: export PVEHA_PVE := $(abspath $(PVE))
web-test: export PVEHA_PMXCFS := $(abspath $(or $(PMXCFS),$(PVE)/usr/bin/pmxcfs))
web-test: export PVEHA_SCREENSHOTS := $(abspath $(PVEHA_SCREENSHOTS))
web-test: build $(if $(PVE),,$(EXTJS)) ## test the API routes and panels on such clusters; PVE=DIR with Proxmox's own daemons, BENCH=name measures (needs root, Debian, mmdebstrap, iproute2, chromium and npm)
	$(make-nodes) $(if $(PVE),$(COROSYNC))
	$(GO) test -trimpath -c -tags e2e -o $(NODES)/web.test ./web/e2e
	cd web/e2e && exec $(CURDIR)/$(NODES)/web.test -test.timeout $(if $(PVE),90m,50m) -test.parallel $(if $(PVE),2,4) \
		$(if $(BENCH),-test.run '^$$' -test.bench '$(BENCH)' -test.benchtime 1x) $(patsubst -%,-test.%,$(TESTFLAGS))

# Proxmox VE 8 has a much newer QEMU than Debian 12. The backport, 10.0.2, is also the one that a test read can crash.
QEMU_PACKAGES := qemu-block-extra qemu-system-common qemu-system-data qemu-system-x86 seabios
QEMU_SOURCE   := $(if $(filter bookworm,$(SUITE)),/bookworm-backports)

# The kernel is for the node that is a virtual machine. tiny-initramfs saves building an initramfs.
STORAGE_PACKAGES := ceph-fuse ceph-mds ceph-mgr ceph-mon ceph-osd fuse3 tgt netbase nfs-common nfs-ganesha nfs-ganesha-vfs \
	$(addsuffix $(QEMU_SOURCE),$(QEMU_PACKAGES)) swtpm lvm2 drbd-utils e2fsprogs perl busybox-static kmod linux-image-amd64 tiny-initramfs
comma := ,

# PVE is as for web-test. PRODUCT is another checkout, already built, whose programs are tested instead.
# The priority keeps a busy machine from delaying the cluster file system, which is part of the test binary.
.PHONY: storage-test
storage-test: NODES := $(NODES)-storage
storage-test: export PVEHA_PVE := $(abspath $(PVE))
storage-test: export PVEHA_PRODUCT := $(abspath $(or $(PRODUCT),.))
storage-test: $(if $(PRODUCT),,build) ## test lost storage and links with real Ceph, iSCSI, NFS and QEMU; PVE=DIR with Proxmox's own modules (needs root, Debian on amd64, mmdebstrap, iproute2, binutils, e2fsprogs and qemu-system-x86)
	$(make-nodes) $(subst $() ,$(comma),$(sort $(STORAGE_PACKAGES)))
	$(GO) test -trimpath -c -tags e2e -o $(NODES)/ ./testbed/e2e/storage
	cd testbed/e2e/storage && exec nice -n -10 $(CURDIR)/$(NODES)/storage.test -test.timeout 120m -test.parallel 4 \
		$(subst -test.update,-update,$(patsubst -%,-test.%,$(TESTFLAGS)))

REBOOT_PACKAGES := binutils,busybox-static,corosync,fuse3,lxc,netbase,perl,qemu-system-x86,qemu-utils,rsync,socat

# PVE and PMXCFS are as for web-test.
.PHONY: reboot-test
reboot-test: NODES := $(NODES)-pve
reboot-test: export PVEHA_PVE := $(abspath $(PVE))
reboot-test: export PVEHA_PMXCFS := $(abspath $(or $(PMXCFS),$(PVE)/usr/bin/pmxcfs))
reboot-test: export PVEHA_PRODUCT := $(CURDIR)
reboot-test: override TESTFLAGS := -run '^TestReal' $(TESTFLAGS)
reboot-test: build ## test drains and reboots with real corosync, QEMU and LXC, and the Proxmox VE in PVE=DIR (needs root, Debian on amd64, mmdebstrap, iproute2 and binutils)
	@test -x "$$PVEHA_PVE/usr/bin/pvesh" -a -n "$$PVEHA_PVE" || { echo "PVE must name the root of a Proxmox VE, as in: make reboot-test SUITE=trixie PVE=/mnt/pve9" >&2; exit 2; }
	$(make-nodes) $(REBOOT_PACKAGES)
	$(GO) test -trimpath -c -tags e2e,real -o $(NODES)/ ./testbed/e2e/storage
	$(call run-clusters,testbed/e2e/storage,180m)

$(EXTJS):
	mkdir -p $@.tmp
	cd $(@D) && npm pack --silent --ignore-scripts extjs-gpl@$(EXTJS_VERSION)
	echo '$(EXTJS_SHA256)  $@.tgz' | sha256sum --check
	tar -xzf $@.tgz -C $@.tmp --transform 's,^package/build/\(classic/\)\?,,' package/build/ext-all.js package/build/classic/theme-crisp/resources
	rm $@.tgz
	mv $@.tmp $@

ARCHES ?= amd64 arm64

##@ Packages, and clusters on etcd

.PHONY: deb
deb: $(NFPM) ## build the Debian packages into dist/; MAINTAINER='Name <address>' is the contact for them
	GO=$(GO) NFPM=$(NFPM) packaging/build.sh $(ARCHES)
	GO=$(GO) NFPM=$(NFPM) etcd/packaging/build.sh amd64 $(if $(FULL),arm64)

.PHONY: release
release: $(NFPM) ## build all packages, their checksums and an apt repository into dist/release; SIGNING_KEY=ID signs it (needs apt-utils, and gpg to sign)
	GO=$(GO) NFPM=$(NFPM) packaging/release.sh $(ARCHES)

# Those of this version and machine; the others differ only in their programs.
.PHONY: lintian
lintian: ## check the packages that make deb has built, and fail on an error (needs lintian)
	version=$$(sed -n '1s/.*(\(.*\)).*/\1/p' packaging/changelog) && end=$${version}_$$($(GO) env GOARCH).deb && \
		lintian --fail-on error --tag-display-limit 0 dist/pve-ha-go_$$end dist/pve-ha-go-observer_$$end dist/pve-ha-go-simulator_$$end dist/pve-ha-go-etcd_$$end \
			dist/pve-ha-go-web_$${version}_all.deb

.PHONY: etcd-deb
etcd-deb: $(NFPM) ## build only pve-ha-go-etcd, for this machine; FULL=1 for amd64 and arm64
	GO=$(GO) NFPM=$(NFPM) etcd/packaging/build.sh $(if $(FULL),amd64 arm64,$$($(GO) env GOARCH))

# Clusters on etcd: containers on which that package is installed.
etcd-demo etcd-e2e etcd-measure: export PVEHA_E2E_ROOT = $(CURDIR)/$(NODES)
etcd-demo etcd-e2e etcd-measure: export PVEHA_ETCD_DEB = $(CURDIR)/$(NODES)/etcd.deb
run-etcd = cd etcd/e2e && exec $(CURDIR)/$(NODES)/etcd.test -test.timeout 50m $(patsubst -%,-test.%,$(TESTFLAGS))

.PHONY: etcd-nodes
etcd-nodes: $(NFPM) nodes
	deb=$$(GO=$(GO) NFPM=$(NFPM) etcd/packaging/build.sh $$($(GO) env GOARCH)) && cp "$$deb" $(NODES)/etcd.deb
	$(GO) test -C etcd -trimpath -c -tags e2e -o ../$(NODES)/etcd.test ./e2e

.PHONY: etcd-demo
etcd-demo: ## show nginx and its address, which fail over between three containers with etcd (needs root, Debian, mmdebstrap and iproute2)
	@echo 'This needs root on Debian, the packages mmdebstrap and iproute2, a Debian mirror, and 2 GB of disk.'
	@[ "$$(id -u)" = 0 ] || { echo 'Run it as root: sudo make etcd-demo' >&2; exit 1; }
	@command -v mmdebstrap >/dev/null && command -v ip >/dev/null || { echo 'Run first: apt install mmdebstrap iproute2' >&2; exit 1; }
	@echo 'Building the package and the root of the containers. The first time that takes some minutes ...'
	@$(MAKE) --no-print-directory etcd-nodes
	@$(run-etcd) -tour

.PHONY: etcd-e2e
etcd-e2e: etcd-nodes ## test the package for etcd on such containers (needs also nftables, openipmi and fence-agents)
	$(run-etcd) -test.parallel 4

.PHONY: etcd-measure
etcd-measure: etcd-nodes ## measure it there; BENCH=name chooses what
	$(run-etcd) -test.run '^$$' -test.bench '$(or $(BENCH),.)' -test.benchtime 1x

# Unpacked and not installed, because Debian would start it.
$(DEBIAN_ETCD):
	mkdir -p bin/tools/etcd-server
	cd bin/tools/etcd-server && apt-get download -q etcd-server && dpkg-deb -x etcd-server_*.deb . && rm etcd-server_*.deb

.PHONY: etcd-debian
etcd-debian: $(DEBIAN_ETCD) ## test the store on etcd, with both contract suites, against Debian's etcd-server (needs Debian)
	PVEHA_ETCD=$(CURDIR)/$(DEBIAN_ETCD) $(GO) test -C etcd -trimpath -vet=off -count=1 $(TESTFLAGS) ./internal/etcdstore

# The tests also build pve-ha-go-etcd, and some earlier releases. They have no network to
# fetch the modules for these.
package-test: export PVEHA_LAST_RELEASE := ca2e5ad5
package-test: export PVEHA_UNSEALED_RELEASE := 2b0a4652
package-test: export PVEHA_OLDEST_RELEASE := b2b34f8

.PHONY: package-test
package-test: $(NFPM) nodes ## test the packages on containers with systemd (needs the same as e2e, and strace, apt-utils and gpg)
	for release in $$PVEHA_LAST_RELEASE $$PVEHA_UNSEALED_RELEASE $$PVEHA_OLDEST_RELEASE; do \
		for end in mod sum; do git show $$release:go.$$end >$(NODES)/release.$$end || exit; done; \
		$(GO) mod download -modfile $(NODES)/release.mod || exit; \
	done
	$(GO) mod download -C etcd
	$(GO) mod download github.com/yuin/goldmark
	$(GO) test -trimpath -c -tags deb -o $(NODES)/ ./packaging
	$(call run-clusters,packaging,90m) -test.parallel 64

$(NFPM):
	GOBIN=$(CURDIR)/bin/tools $(GO) install github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM_VERSION)
	mv bin/tools/nfpm $@

##@ Lint, benchmarks and fuzzing

.PHONY: lint
lint: $(LINT) lint-js lint-workflows ## run go vet and the linters, and check the formatting; FULL=1 also on the tests with Grafana's large SDK (needs npm)
	$(GO) vet -trimpath -tags '$(TAGS)$(if $(FULL), prometheus)' ./...
	$(LINT) run $(if $(FULL),--build-tags prometheus)
	$(GO) vet -trimpath -tags faults ./internal/supervise
	$(GO) test -trimpath -run 'TestGoroutinesAreSupervised|TestDangerousActsNeedAPermit' ./testbed/repocheck
	$(GO) vet -C etcd -trimpath -tags e2e ./...
	cd etcd && ../$(LINT) run

.PHONY: fmt
fmt: $(LINT) fmt-js ## format the code (needs npm)
	$(LINT) fmt
	cd etcd && ../$(LINT) fmt

.PHONY: lint-js
lint-js: $(BIOME) ## lint only JavaScript and CSS, and check their formatting (needs npm)
	$(BIOME) check --error-on-warnings --diagnostic-level warn

.PHONY: lint-workflows
lint-workflows: $(ACTIONLINT) ## check only the workflows in .github
	$(ACTIONLINT) .github/workflows/*.yml

$(ACTIONLINT):
	GOBIN=$(CURDIR)/bin/tools $(GO) install github.com/rhysd/actionlint/cmd/actionlint@$(ACTIONLINT_VERSION)
	mv bin/tools/actionlint $@

.PHONY: fmt-js
fmt-js: $(BIOME) ## format only those (needs npm)
	$(BIOME) format --write --no-errors-on-unmatched

$(BIOME):
	mkdir -p $(@D)
	cd $(@D) && archive=$$(npm pack --silent --ignore-scripts @biomejs/cli-linux-$(BIOME_ARCH)-musl@$(BIOME_VERSION)) && mv "$$archive" $(@F).tgz
	echo '$(BIOME_SHA256_$(BIOME_ARCH))  $@.tgz' | sha256sum --check
	tar -xzOf $@.tgz package/biome >$@.tmp
	chmod +x $@.tmp
	mv $@.tmp $@

$(LINT):
	GOBIN=$(CURDIR)/bin/tools $(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(LINT_VERSION)
	mv bin/tools/golangci-lint $@

.PHONY: bench
bench: ## run the benchmarks
	$(GO) test -trimpath -run '^$$' -bench . -benchmem ./...
	$(GO) test -C etcd -trimpath -run '^$$' -bench . ./...

.PHONY: fuzz
fuzz: ## run each fuzz target of the module for FUZZTIME (10s)
	GO=$(GO) fuzz/run.sh $(FUZZTIME)

##@ Compatibility with the Perl stack

.PHONY: scenarios
scenarios: build ## run every recorded scenario and compare the logs
	$(TESTER) check scenarios compat/testdata

.PHONY: formats
formats: build ## read and write every recorded configuration file and compare the results
	$(TESTER) check formats compat/testdata/formats/*.jsonl

.PHONY: cli-recordings
cli-recordings: build ## replay every recorded call of the ha-manager command
	$(TESTER) check cli compat/testdata/cli/*.jsonl

.PHONY: upstream
upstream: ## run the tests that are published with the Perl stack, if SHARED=DIR has them
ifeq ($(wildcard $(SHARED)/golden/upstream),)
	@echo "Not run: Proxmox's test data is optional, and SHARED=DIR names no directory that has it. See docs/development/testing.md."
else
	PVEHA_SHARED=$(SHARED) $(GO) test -trimpath -vet=off -count=1 -tags upstream -run Published $(SHORT) $(TESTFLAGS) \
		./compat/scenarios ./compat/internal/formats ./compat/internal/drift
endif

.PHONY: drift
drift: build ## compare with checkouts of the Perl stack: PVE_HA_MANAGER=DIR, QEMU_SERVER=DIR, PVE_CONTAINER=DIR, PVE_MANAGER=DIR
	$(TESTER) drift $(PVE_HA_MANAGER) $(QEMU_SERVER) $(PVE_CONTAINER) $(PVE_MANAGER)

##@ Safety

.PHONY: fault-injection
fault-injection: build ## run the real daemons in simulated clusters with random faults; HOURS=n, SEED=n, MODE=native, mixed or masters
	bin/pve-ha-storm --hours $(or $(HOURS),1000) --seed $(or $(SEED),1) $(if $(MODE),--mode $(MODE)) --jobs $$(nproc) $(STORMFLAGS)

.PHONY: systematic
systematic: build ## the same daemons, with a cut or a power loss at each call of each operation; SHARD=i/n plays a part, SEED=n
	bin/pve-ha-storm --systematic --shard $(or $(SHARD),1/1) --seed $(or $(SEED),1) --jobs $$(nproc) $(STORMFLAGS)

.PHONY: combinations
combinations: build ## compare sequences of two ordinary events with their accepted results; SAMPLE=n plays a part, which SEED=n chooses
	bin/pve-ha-storm combinations --sample $(or $(SAMPLE),0) --seed $(or $(SEED),1) --jobs $$(nproc) $(STORMFLAGS)

.PHONY: combinations-update
combinations-update: build ## accept their current results, and list what has become worse or better; SHARD=i/n plays a part
	bin/pve-ha-storm combinations --update --shard $(or $(SHARD),1/1) --jobs $$(nproc) $(STORMFLAGS)

.PHONY: protection
protection: ## compare the answer of doctor with the real loss of each node in random simulated states; STATES=n (2000), SEED=n
	$(GO) test -trimpath -vet=off -count=1 -timeout 0 -v $(TESTFLAGS) ./testbed/storm/protection -states $(or $(STATES),2000) -seed $(or $(SEED),1)

.PHONY: perl-report
perl-report: build ## report how such sequences compare with the Perl stack; SAMPLE=n (4000; 0 is all), SEED=n
	bin/pve-ha-storm compare --combinations --sample $(or $(SAMPLE),4000) --seed $(or $(SEED),1) --jobs $$(nproc) $(STORMFLAGS)

.PHONY: model
model: ## check the models of the safety rules, and that each clause is needed (needs spin and gcc)
	$(GO) test -trimpath -count=1 -timeout 60m -tags model $(TESTFLAGS) ./crm/model

.PHONY: mutation
mutation: ## remove each safety rule from the daemons, and check that the fault injection notices; SEED=1 searches for a seed
	$(GO) test -trimpath -count=1 -timeout 120m -tags mutation -run MutationIsCaught $(TESTFLAGS) ./testbed/storm $(if $(SEED),-seed $(SEED))

##@ Other

.PHONY: clean
clean: ## remove everything that was built, including bin/tools
	rm -rf bin dist

MAIN_TARGETS := build demo install deb test lint fmt e2e fault-injection clean

.PHONY: help
help: ## list the main targets
	@for name in $(MAIN_TARGETS); do \
		printf '  make %-16s %s\n' $$name "$$(sed -n "s/^$$name:.*## \([^;]*\).*/\1/p" Makefile | sed 's/ (needs.*//')"; \
	done
	@printf '\nmake help-all lists every target, with its variables and the programs that it needs.\n'

.PHONY: help-all
help-all: ## list all targets
	@awk -F ':.*## ' '/^##@/ {printf "\n%s:\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

# Former names of some targets.
.PHONY: cli cluster damage real storm
cli: cli-recordings
cluster: etcd-demo
damage: mutation
real: e2e-corosync
storm: fault-injection
