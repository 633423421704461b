name: Test

# Pushes to main and tags call this from pages.yml and publish.yml.
on:
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    # The gate takes up to an hour on two slow cores without a cache.
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/setup
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: |
            target/test-logs
            target/web-tests
