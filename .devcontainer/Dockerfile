FROM rust:1.100-trixie

# The image names its toolchain by its version. For the name `stable` in rust-toolchain.toml,
# rustup would download a second one.
ENV RUSTUP_TOOLCHAIN=$RUST_VERSION
# rust-analyzer needs rust-src. As in the image, every user may add more components.
RUN umask 0 && rustup component add clippy rustfmt rust-src

# With an ordinary user, the files that the container writes do not belong to root.
RUN useradd --create-home --shell /bin/bash student
