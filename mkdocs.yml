# `docs/build` installs the tools and runs `mkdocs build --strict`.
site_name: Troupe
site_description: Durable virtual actors and background jobs for C++
site_dir: build/site
use_directory_urls: false  # so that the site also works from a folder
hooks: [docs/tools/hooks.py]  # also makes the navigation, from docs/README.md
extra_css: [site.css]

theme:
  name: material
  font: false  # load nothing from other servers
  features: [navigation.sections, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Light}

markdown_extensions:
  - toc: {permalink: true}
  - pymdownx.highlight
  - pymdownx.superfences
