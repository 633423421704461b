name: Set up
description: Installs Rust, Node, Python and cargo-binstall, with which `cargo xtask` downloads Trunk and wasm-bindgen.

runs:
  using: composite
  steps:
    - run: rustup toolchain install
      shell: bash
    - uses: Swatinem/rust-cache@v2
    - uses: cargo-bins/cargo-binstall@v1.31.0
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: actions/setup-python@v7
      with:
        python-version-file: .python-version
    # The runner has Chrome with a matching chromedriver. Ubuntu's own Chromium is a snap.
    - run: echo "CHROMIUM=$(command -v google-chrome)" >> "$GITHUB_ENV"
      shell: bash
