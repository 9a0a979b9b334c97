# Publishes the handbook, with its walkthroughs, and workspaces as ZIP files. Before the first run,
# choose "GitHub Actions" as the source in the repository's Settings, under Pages.
name: Publish the handbook

on: workflow_dispatch

permissions:
  contents: read
  pages: read

concurrency: pages

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install stable --no-self-update --profile minimal
      - run: cargo install --locked --debug --version '^0.5' mdbook
      - run: |
          site=$(gh api "repos/$GITHUB_REPOSITORY/pages" --jq .html_url)
          .ci/pages "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" "$site"
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/handbook

  deploy:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
