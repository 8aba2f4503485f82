name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: Seed of the run to repeat; random if empty

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    container:
      image: golang:1.26-bookworm # .ci/run installs Debian packages
      options: --init # reaps the children of killed database servers
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the rolling upgrade test builds an earlier commit
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$PWD"
      - name: Install Java and Maven, for TLC
        run: apt-get update -qq && apt-get install -qq --no-install-recommends default-jre-headless maven
      - run: .ci/run nightly
        env:
          SEED: ${{ inputs.seed }}
