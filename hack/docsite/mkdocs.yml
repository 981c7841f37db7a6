# hooks.py supplies the pages, and takes the navigation from docs/README.md.
site_name: Highwater
docs_dir: assets
site_dir: ../../out/site
use_directory_urls: false
strict: true
hooks: [hooks.py]
validation:
  anchors: warn
  nav: {omitted_files: ignore}
extra_css: [site.css]
theme:
  name: material
  font: false # The site loads nothing from other hosts.
  icon: {logo: material/waves}
  features: [navigation.tabs, navigation.sections, navigation.footer, content.code.copy, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
markdown_extensions:
  - sane_lists
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # GitHub's anchors
  - pymdownx.highlight:
      extend_pygments_lang: [{name: yml, lang: yaml}]
  - pymdownx.superfences:
      custom_fences:
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format ""}
