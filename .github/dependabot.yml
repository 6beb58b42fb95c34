version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /packaging/pack, /test/conformance]
    schedule:
      interval: weekly
    groups:
      # These must move together, and need "A new etcd version" in RELEASING.md.
      etcd:
        patterns: ['go.etcd.io/*']
      others:
        patterns: ['*']
        exclude-patterns: ['go.etcd.io/*']
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/prepare]
    schedule:
      interval: monthly
