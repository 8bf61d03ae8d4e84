# The settings of the site. scripts/build_site.py adds the folders, and the navigation from docs/README.md.
site_name: Weir
site_description: Ordered, stateful stream processing for C++ with a Kafka-format log built in
use_directory_urls: false
theme:
  font: false
  # Without a column of its own for a page's headings, code blocks have room for their lines.
  features: [content.code.copy, navigation.footer, navigation.path, navigation.prune, search.highlight, toc.integrate]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
# Lists and anchors are as on GitHub.
markdown_extensions:
  - mdx_truly_sane_lists
  - tables
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.highlight
  - pymdownx.superfences:
      preserve_tabs: true
      custom_fences:
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format }
