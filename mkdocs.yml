# `docs/build` installs the tools and runs `mkdocs build --strict`.
site_name: Troupe
site_description: Durable virtual actors and background jobs for C++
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
      - messages.md
      - enums.md
      - sending.md
      - state.md
      - transactions.md
      - once.md
      - durable-work.md
      - supervision.md
      - topics.md
      - streams.md
      - resilience.md
      - sessions.md
      - Plugins: plugins.md
      - testing.md
  - Jobs:
      - Workers and batches: workers.md
      - command-pools.md
      - python.md
      - retries.md
      - Delays and schedules: schedules.md
      - Workflows: stages.md
      - isolation.md
      - bad-jobs.md
      - manage-jobs.md
      - history.md
      - testing-workers.md
  - Clients:
      - clients.md
      - Command line: commands.md
      - HTTP: gateway.md
      - C++ client: client.md
  - Understand:
      - Guarantees: guarantees.md
      - Failure model: failure-model.md
      - Local and remote: differences.md
      - coming-from.md
  - Deploy:
      - operating.md
      - three-machines.md
      - Compose, systemd, Kubernetes: deploy.md
      - postgresql.md
      - security.md
      - New versions: new-versions.md
      - upgrade.md
  - Operate:
      - watching.md
      - Dashboard: dashboard.md
      - troubleshooting.md
      - overload.md
      - backup.md
      - A full disk: full-disk.md
  - Look up:
      - how-to.md
      - Examples: source/examples/README.md
      - reference.md
      - job-options.md
      - settings.md
      - metrics.md
      - Benchmarks: benchmarks.md
      - Scaling: scaling.md
      - Scheduling: scheduling.md
      - glossary.md
      - Changelog: source/CHANGELOG.md
      - Compatibility: compatibility.md
  - For contributors:
      - Contributing: source/CONTRIBUTING.md
      - architecture.md
      - concurrency.md
      - style.md
      - internals.md
      - Wire protocol: wire-protocol.md
      - Store format: store-format.md
      - decisions/README.md
