# Zensical reads the configuration format of MkDocs. The script "build" appends the navigation.
site_name: assetmanagerd
theme:
  font: false # web fonts would need the network
  features: [navigation.tabs, navigation.sections, navigation.footer, content.code.copy]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
plugins: [search, offline]
# Without these copies, the theme loads both scripts from a CDN.
extra:
  polyfills: [vendor/iframe-worker/shim/index.js]
extra_javascript: [vendor/mermaid/dist/mermaid.tiny.js]
markdown_extensions:
  - tables
  - sane_lists
  - toc: {permalink: true}
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format
