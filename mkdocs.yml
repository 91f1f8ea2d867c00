# `docs/build` installs the tools and runs `mkdocs build --strict`.
site_name: Troupe
site_description: Durable virtual actors and background jobs for C++20
site_dir: build/site
use_directory_urls: false  # so that the site also works from a folder
hooks: [docs/tools/hooks.py]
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

nav:
  - What Troupe is: README.md
  - Install: install.md
  - existing-program.md
  - Learn actors:
      - tutorial/1-account.md
      - tutorial/2-durable-state.md
      - tutorial/3-three-nodes.md
      - tutorial/4-transfer.md
      - tutorial/5-background-work.md
      - tutorial/6-testing.md
  - Learn jobs:
      - tutorial/jobs-1-commands.md
      - tutorial/jobs-2-worker.md
      - tutorial/jobs-3-failures.md
      - tutorial/jobs-4-stages.md
      - tutorial/jobs-5-schedule.md
  - Actors:
      - actor-life.md
      - topics.md
      - streams.md
      - resilience.md
      - sessions.md
      - state.md
      - messages.md
      - sending.md
      - durable-work.md
      - supervision.md
  - Jobs:
      - Workers and batches: workers.md
      - retries.md
      - Delays and schedules: schedules.md
      - Stages: stages.md
      - isolation.md
      - bad-jobs.md
      - history.md
  - Understand:
      - Guarantees: guarantees.md
      - Failure model: failure-model.md
      - Differences: differences.md
      - coming-from.md
  - Operate:
      - three-machines.md
      - Deploy: deploy.md
      - operating.md
      - overload.md
      - postgresql.md
      - Security: security.md
      - New versions: new-versions.md
      - Backup and restore: backup.md
      - A full disk: full-disk.md
      - troubleshooting.md
      - Metrics, events and traces: watching.md
      - Dashboard: dashboard.md
  - Look up:
      - how-to.md
      - Examples: source/examples/README.md
      - reference.md
      - clients.md
      - Command line: commands.md
      - HTTP: gateway.md
      - C++ client: client.md
      - python.md
      - Wire protocol: wire-protocol.md
      - Store format: store-format.md
      - Benchmarks: benchmarks.md
      - Scaling: scaling.md
      - Scheduling: scheduling.md
      - glossary.md
  - Project:
      - Changelog: source/CHANGELOG.md
      - Compatibility: compatibility.md
      - Contributing: source/CONTRIBUTING.md
      - architecture.md
      - concurrency.md
      - style.md
