# All checks are defined in .ci/run. This workflow only provides what that script needs: root on
# Debian, Go, and the complete git history.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      full:
        description: Run every section of .ci/run full
        type: boolean
        default: false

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
          FULL_RUN: ${{ inputs.full }}
        run: |
          arguments='[""]'
          if [ "$FULL_RUN" = true ]; then
            arguments=$(.ci/run list | jq --raw-input --null-input --compact-output '[inputs | "full " + split(" ")[0]]')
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
