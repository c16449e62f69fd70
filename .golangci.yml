# Linters that find bugs or keep the code readable, but none that only enforce taste.
version: "2"

run:
  build-tags: [vm, browser, e2e, deb, mutation, upstream, model, real] # the tests that take more than Go, or longer

linters:
  default: none
  enable:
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

formatters:
  enable:
    - gofumpt
  settings:
    gofumpt:
      module-path: pveha

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
