name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # The last job has all the other folders, so a new one needs no line here.
        part:
          - checks
          - tests tests/advice tests/cli tests/lab
          - tests tests/analysis
          - tests tests/tools
          - >-
            tests tests --ignore tests/advice --ignore tests/cli --ignore tests/lab --ignore tests/analysis
            --ignore tests/tools
    # .ci/run installs Chromium and the docker CLI from Debian, but only as root. The runner's own user is not
    # root; the user of this container is. --init reaps the processes that the tests kill.
    container:
      image: python:3.15-bookworm
      options: --init --shm-size 1g
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: .ci/run ${{ matrix.part }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: junit-ci-${{ strategy.job-index }}
          path: build/junit.xml
          if-no-files-found: ignore

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # The last job has all the other folders, so a new one needs no line here.
        folders:
          - tests/laws
          - tests/witness tests/long_runs tests/real
          - tests --ignore tests/laws --ignore tests/witness --ignore tests/long_runs --ignore tests/real
    container:
      image: python:3.15-bookworm
      options: --init --shm-size 1g
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: .ci/run nightly ${{ matrix.folders }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: junit-nightly-${{ strategy.job-index }}
          path: build/junit.xml
          if-no-files-found: ignore

  # A failure here is a finding to look into. It does not block a release, as one of `nightly` does.
  search:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: python:3.15-bookworm
      options: --init --shm-size 1g
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: .ci/run search

  portable:
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: python -m pip install --constraint constraints.txt ".[play]" pytest hypothesis docker
      - run: python -m pytest tests/portable tests/smoke/test_main_paths.py
      - if: runner.os == 'macOS'
        run: make demo
