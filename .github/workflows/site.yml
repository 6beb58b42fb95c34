# Publishes the manual on GitHub Pages. In the repository's settings, the source of Pages must be GitHub Actions.
name: Site
on:
  push:
    branches: [main]
    paths: ['docs/**', 'packaging/site/**', site.mk, .github/workflows/site.yml]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: site
jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: pages
        uses: actions/configure-pages@v6
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make site
        env:
          SITE_URL: ${{ steps.pages.outputs.base_url }}
          SITE_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: bin/site
  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.publish.outputs.page_url }}
    steps:
      - id: publish
        uses: actions/deploy-pages@v5
