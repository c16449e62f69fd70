# Linters that find bugs or keep the code readable, but none that only enforce taste.
version: "2"

run:
  build-tags: [vm, browser, e2e, deb, mutation, upstream, model, real] # the tests that take more than Go, or longer

linters:
  default: none
  enable:
    - depguard
    - durationcheck
    - errcheck
    - errorlint
    - exhaustive
    - forbidigo
    - gocritic
    - govet
    - ineffassign
    - misspell
    - nilerr
    - nolintlint
    - revive
    - staticcheck
    - unconvert
    - unused

  settings:
    # Outside of tests, a third-party module may be imported only where an exclusion below allows it. depguard sees
    # only direct imports, so the rules that also cover indirect ones are in testbed/repocheck/rules_test.go.
    depguard:
      rules:
        third-party:
          list-mode: strict
          files: ["!$test"]
          allow: [$gostd, pveha/]

    errcheck:
      check-type-assertions: true
      exclude-functions:
        # If the standard output is closed, there is no other way to report it.
        - fmt.Fprint(io.Writer)
        - fmt.Fprintf(io.Writer)
        - fmt.Fprintln(io.Writer)

    # A new state must be thought of at every switch over states, so a default
    # does not stand for the missing ones.
    exhaustive:
      check: [switch]
      default-signifies-exhaustive: false
      ignore-types:
        - ^(go/(ast|token)|golang\.org/x/sys|io/fs|os|reflect|syscall|testing)\.

    # The decisions of the daemons have no clock and no chance of their own.
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|Until|Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)$
          msg: ask the environment's clock, so that a run can be replayed
        - pattern: ^rand\.
          pkg: ^math/rand(/v2)?$
          msg: take random values from the environment, so that a run can be replayed

    gocritic:
      enabled-tags: [diagnostic]

    govet:
      enable: [nilness, unusedwrite]

    nolintlint:
      require-explanation: true
      require-specific: true

    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: exported
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: unexported-return
        - name: unreachable-code
        - name: var-declaration

    staticcheck:
      # Error texts carry over from the Perl stack, capitals and full stops
      # included, because people and tools match them.
      checks: [all, -ST1000, -ST1003, -ST1005, -ST1016, -ST1020, -ST1021, -ST1022]

  exclusions:
    rules:
      - path: _test\.go
        linters: [errcheck, forbidigo]
      # A deferred Close ends reading; who writes checks Close by name.
      - source: defer .*\.Close\(\)$
        linters: [errcheck]
      - path-except: ^(crm|lrm|internal/ha|cfgparse|observer/compare)/
        linters: [forbidigo]
      # Guests, workers and the environments on a node live in the time of the machine.
      - path: ^(lrm/agent|lrm/probe|lrm/quiesce|lrm/remains|lrm/storage|lrm/internal/(qmp|systemd)|lrm/worker|lrm/pve|crm/pve)/
        linters: [forbidigo]
      - path: /cmd/
        linters: [forbidigo]

      # Where each third-party module may be imported.
      # The programs for Proxmox VE link neither etcd nor its logger.
      - text: import '(go.etcd.io/etcd|go.uber.org/zap)[/']
        path: ^etcd/
      # A member ends the connections of its clients, a command tells why it has none, and both sides set the flow control.
      - text: import 'google.golang.org/grpc[/']
        path: ^(etcd/internal/member|etcd/internal/etcdstore)/[^/]+$
      # System calls stay behind the packages named for what they do.
      - text: import 'golang.org/x/sys[/']
        path: ^(etcd/internal/member|watchdogmux|watchdogmux/watchdog|pmxcfsio(/.+)?|node/linkwatch|crm/fenceagent|packaging/terminal|testbed/cfsemu(/.+)?|testbed/e2e(/.+)?|testbed/nodes|internal/(clock|daemon|journal|process|sdnotify)|lrm/(agent|quiesce|remains|worker))/[^/]+$
      # Only what draws on a terminal asks about it.
      - text: import 'golang.org/x/term[/']
        path: ^(simulator/demo|compat/cmd/[^/]+|hactl)/[^/]+$
      # Only systemd is called over D-Bus.
      - text: import 'github.com/godbus/dbus/v5[/']
        path: ^(lrm/internal/systemd|etcd/internal/unit|testbed/kit/systemdtest)/[^/]+$
      # Only the cluster file system and the control groups of guests are watched.
      - text: import 'github.com/fsnotify/fsnotify[/']
        path: ^(pmxcfsio|lrm/agent)/[^/]+$
      # Kernel events are read where a link goes down, and sockets are destroyed where a stop is verified.
      - text: import 'github.com/mdlayher/netlink[/']
        path: ^(node/linkwatch|lrm/remains)/[^/]+$
      # Only floating addresses change the network, probe it and announce themselves.
      - text: import '(github.com/vishvananda/netlink|github.com/mdlayher/arp|github.com/mdlayher/packet|github.com/mdlayher/ndp)[/']
        path: ^etcd/internal/address/[^/]+$
      # Only the emulated pmxcfs and the stalled storage of tests serve a file system.
      - text: import 'github.com/hanwen/go-fuse/v2[/']
        path: ^(testbed/cfsemu(/.+)?|testbed/kit/stallfs)/[^/]+$
      # The text formats of metrics, and their types.
      - text: import '(github.com/prometheus/common|github.com/prometheus/client_model)[/']
        path: ^hactl/exposition/[^/]+$
      # The manual is converted to HTML when the package is built.
      - text: import 'github.com/yuin/goldmark[/']
        path: ^web/manual/[^/]+$
      # The archive format and the diff of recorded cases.
      - text: import 'github.com/rogpeppe/go-internal[/']
        path: ^testbed/kit/corpus/[^/]+$
      # Assertions are for tests and test kits.
      - text: import 'github.com/stretchr/testify[/']
        path: ^(lrm/internal/lrmtest|hactl/whatif/whatiftest|crm/internal/truthtable|testbed/contract|testbed/nodes|etcd/internal/etcdtest|testbed/e2e/bed|testbed/kit/(await|golden|fake|released|sample|systemdtest|stallfs))/[^/]+$

formatters:
  enable:
    - gofumpt
  settings:
    gofumpt:
      module-path: pveha

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
