# Publishes a release for a tag like v0.1.0: the npm package, the binaries, the wheels, the jar and a container image.
# Needs the secret NPM_TOKEN, and this workflow as a trusted publisher on PyPI. A manual run only builds them.
name: Publish

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  page:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/setup
      - name: Check that the tag matches the packages' versions
        if: github.ref_type == 'tag'
        run: |
          test "$GITHUB_REF_NAME" = "v$(node -p "require('./packages/npm/package.json').version")"
          test "$GITHUB_REF_NAME" = "v$(cargo pkgid -p shore-server | sed 's/.*@//')"
      - name: Build and test the page and the npm package
        run: cargo xtask test --long --strict release
      - run: npm pack --pack-destination target ./packages/npm
      - uses: actions/upload-artifact@v7
        with:
          name: npm
          path: target/kafka-shore-*.tgz
      - uses: actions/upload-artifact@v7
        with:
          name: page
          path: dist

  # The binary of each archive is that of the wheel. On Linux, the wheel needs only an old glibc.
  binary:
    needs: page
    strategy:
      matrix:
        include:
          - { os: ubuntu-24.04, name: linux-amd64 }
          - { os: ubuntu-24.04-arm, name: linux-arm64 }
          - { os: macos-15, name: macos-arm64 }
          - { os: macos-15-intel, name: macos-amd64 }
          - { os: windows-2025, name: windows-amd64 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    defaults:
      run:
        shell: bash
    env:
      SHORE_EMBED_PAGE: dist
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: page
          path: dist
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: PyO3/maturin-action@v1
        with:
          args: --locked --release --out wheels
          working-directory: packages/python
          manylinux: "2_28"
          docker-options: -e SHORE_EMBED_PAGE
      - name: Try the wheel, and pack its binary
        run: |
          pip install --no-index --find-links packages/python/wheels kafka-shore
          python -c "import kafka_shore; kafka_shore.Cluster(ui=True).close()"
          python -m zipfile --extract packages/python/wheels/*.whl unpacked
          cp LICENSE unpacked/*.data/scripts
          chmod +x unpacked/*.data/scripts/shore*
          tar -czf shore-${{ matrix.name }}.tar.gz -C unpacked/*.data/scripts .
      - uses: actions/upload-artifact@v7
        with:
          name: binary-${{ matrix.name }}
          path: shore-*.tar.gz
      - uses: actions/upload-artifact@v7
        with:
          name: wheel-${{ matrix.name }}
          path: packages/python/wheels

  # One jar has the binaries of all platforms, so that a team needs one dependency.
  jar:
    needs: binary
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/download-artifact@v8
        with:
          pattern: binary-*
          path: archives
          merge-multiple: true
      - name: Unpack the binaries
        run: |
          for archive in archives/shore-*.tar.gz; do
            name=$(basename "$archive" .tar.gz)
            folder=target/java/bin/${name#shore-}
            mkdir -p "$folder"
            tar -xzf "$archive" -C "$folder" --exclude LICENSE
          done
      - run: mvn --batch-mode --file packages/java/pom.xml package
      - uses: actions/upload-artifact@v7
        with:
          name: jar
          path: target/java/kafka-shore-*.jar

  try-jar:
    needs: jar
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, macos-15-intel, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 10
    steps:
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/download-artifact@v8
        with:
          name: jar
      - name: Start a cluster from the jar
        shell: bash
        run: |
          cat > Try.java <<'END'
          class Try {
              public static void main(String[] arguments) {
                  try (var shore = kafkashore.ShoreCluster.builder().ui().topic("t", 1).start()) {
                      shore.send("t", "hello");
                      System.out.println(shore.waitForRecords("t", 1));
                  }
              }
          }
          END
          java -cp kafka-shore-*.jar Try.java

  image:
    needs: [test, binary]
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          pattern: binary-linux-*
          path: context
          merge-multiple: true
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: names
        uses: docker/metadata-action@v6
        with:
          images: ghcr.io/${{ github.repository }}
      - uses: docker/build-push-action@v7
        with:
          context: context
          file: .github/Dockerfile
          platforms: linux/amd64,linux/arm64
          tags: ${{ steps.names.outputs.tags }}
          labels: ${{ steps.names.outputs.labels }}
          push: ${{ github.ref_type == 'tag' }}

  publish:
    if: github.ref_type == 'tag'
    needs: [test, binary, try-jar]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: "{npm,jar,binary-*}"
          path: files
          merge-multiple: true
      - uses: actions/download-artifact@v8
        with:
          pattern: wheel-*
          path: wheels
          merge-multiple: true
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --generate-notes files/* wheels/*
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: wheels
      - name: Publish the npm package
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"
          npm publish ./files/kafka-shore-*.tgz
