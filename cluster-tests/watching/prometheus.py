"""A real Prometheus that watches nodes."""

import json
import subprocess
from pathlib import Path

from nodes import StoreTest
from shop import free_address

RULES = Path(__file__).resolve().parents[2] / "node/monitoring/alerts.yml"


def start_prometheus(test: StoreTest, rules: str, targets: list[str]) -> str:
    """Returns its address. It ends with the test."""
    Path("rules.yml").write_text(rules)
    config = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": ["rules.yml"],
        "scrape_configs": [{"job_name": "troupe", "static_configs": [{"targets": targets}]}],
    }
    Path("config.yml").write_text(json.dumps(config))
    address = free_address()
    line = ["prometheus", "--config.file=config.yml", "--storage.tsdb.path=data"]
    line += [f"--web.listen-address={address}", "--log.level=error"]
    process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *line])
    test.addCleanup(process.wait)
    test.addCleanup(process.kill)
    return address
