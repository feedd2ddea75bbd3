# Builds the manual's site for each change, and publishes that of main to GitHub Pages.
# In the repository's settings, the source of Pages must be "GitHub Actions".
name: Docs

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: docs-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # The base path is /<repository>, or empty under a custom domain.
      - uses: actions/configure-pages@v6
        id: pages
        if: github.event_name == 'push'
      - name: Build the site
        env:
          BASE_PATH: ${{ steps.pages.outputs.base_path }}
        run: npm run docs:build -- --base "$BASE_PATH/"
      - uses: actions/upload-pages-artifact@v5
        if: github.event_name == 'push'
        with:
          path: out/site

  publish:
    needs: build
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@v5
        id: deployment
