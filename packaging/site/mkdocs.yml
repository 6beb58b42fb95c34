# `make site` builds docs/ with this. The site loads nothing from other hosts, so it sets
# no web font and no repo_url, for which the theme would ask GitHub's API.
site_name: quorate
site_description: Run an etcd cluster that repairs itself, or back up the etcd that you have.
site_url: !ENV [SITE_URL, null]
docs_dir: ../../docs
site_dir: ../../bin/site
exclude_docs: |
  *.go
  *.txt
hooks: [hooks.py]
extra:
  # Links to the repository's other files lead here.
  source_url: !ENV [SITE_SOURCE_URL, https://github.com/quorate/quorate/blob/main]
theme:
  name: material
  font: false
  features: [content.code.copy, navigation.footer, search.highlight]
  palette:
    - {media: '(prefers-color-scheme: light)', scheme: default}
    - {media: '(prefers-color-scheme: dark)', scheme: slate}
markdown_extensions:
  - pymdownx.escapeall # as on GitHub
  - pymdownx.superfences
  - sane_lists # keeps the number of a step that follows a code block
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # as on GitHub
validation:
  anchors: warn
  omitted_files: warn
  unrecognized_links: warn
