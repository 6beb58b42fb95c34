# For a tag: runs every test, builds the release files and drafts the release.
# A maintainer signs the checksums and publishes it; see RELEASING.md.
name: Release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  ci:
    uses: ./.github/workflows/ci.yml
  long:
    uses: ./.github/workflows/nightly.yml
    with:
      release: true
  draft:
    needs: [ci, long]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          check-latest: true
          cache: false
      - name: Check that the tag is the source's version
        run: test "v$(make -s version)" = "$GITHUB_REF_NAME"
      - run: make dist
      - name: Draft the release, with its section of the changelog
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { mine = $2 == version; next } mine' CHANGELOG.md |
            sed "s|](docs/|]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/|g" > "$RUNNER_TEMP/notes.md"
          gh release create "$GITHUB_REF_NAME" dist/* --draft --verify-tag --notes-file "$RUNNER_TEMP/notes.md"
