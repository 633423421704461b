# Publishes the npm package for a tag like v0.1.0. Needs the secret NPM_TOKEN.
name: Publish

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - name: Check that the tag matches the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p "require('./js/package.json').version")"
      - name: Build and test the release
        run: cargo xtask test --long --strict release
      - name: Publish
        working-directory: js
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"
          npm publish
