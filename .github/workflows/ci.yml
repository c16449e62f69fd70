# All checks are defined in .ci/run. This workflow only provides what that script needs: root on
# Debian, Go, and the complete git history.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * *" # the nightly tier
  workflow_dispatch:
    inputs:
      tier:
        description: The tier to run
        type: choice
        options: [gate, nightly, full, sweep]
        default: gate

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      arguments: ${{ steps.list.outputs.arguments }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        name: List the arguments of .ci/run for each job
        shell: bash
        env:
          TIER: ${{ inputs.tier || (github.event_name == 'schedule' && 'nightly') || 'gate' }}
        run: |
          arguments='[""]'
          if [ "$TIER" != gate ]; then
            arguments=$(.ci/run list "$TIER" | jq --raw-input --null-input --compact-output --arg tier "$TIER" '[inputs | $tier + " " + .]')
          fi
          echo "arguments=$arguments" >>"$GITHUB_OUTPUT"

  check:
    name: .ci/run ${{ matrix.arguments }}
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: 360 # the limit of a hosted runner; the timeouts in the Makefile end a hung test sooner
    strategy:
      fail-fast: false
      matrix:
        arguments: ${{ fromJSON(needs.plan.outputs.arguments) }}
    container:
      image: golang:1.26-bookworm
      # The tests mount FUSE, use loop devices, and boot containers with systemd. Those have
      # overlay roots below /tmp, which therefore cannot be on the container's own overlay.
      options: --privileged --init
      volumes:
        - /tmp
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - name: Let git use a checkout that belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Run the checks
        shell: bash
        env:
          ARGUMENTS: ${{ matrix.arguments }}
          DEBIAN_FRONTEND: noninteractive
        run: |
          read -r -a arguments <<<"$ARGUMENTS"
          .ci/run "${arguments[@]}"
      - name: Keep the logs, and the scenarios of failed simulations
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results ${{ matrix.arguments }}
          path: bin/ci
          if-no-files-found: ignore
