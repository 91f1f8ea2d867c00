"""The metrics and the shipped alerts, as Prometheus sees them."""

import json
import re
import shutil
import subprocess
import sys
import unittest
import urllib.parse
from pathlib import Path

from nodes import StoreTest, eventually
from prometheus import RULES, start_prometheus
from servers import Server
from shop import SLOW_COMMITS, Shop, fetch

HERE = Path(__file__).resolve().parent
ADAPTER = HERE.parents[1] / "deploy/helm/prometheus-adapter.yaml"


class Alerts(StoreTest):
    def test_promtool_passes_the_rules(self):
        subprocess.run(["promtool", "check", "rules", RULES], check=True)
        subprocess.run(["promtool", "test", "rules", HERE / "alerts.test.yml"], check=True)

    def test_each_incident_raises_an_alert(self):
        server = Server(self)
        shop = Shop(self, "--store", server.url(), count=1)
        # alerts.test.yml checks how long an alert is pending.
        rules = re.sub(r"for: \w+", "for: 0s", RULES.read_text())
        prometheus = start_prometheus(self, rules, shop.http)

        def fires(name, **labels):
            try:
                alerts = json.loads(fetch(prometheus, "/api/v1/alerts"))["data"]["alerts"]
            except (ConnectionError, json.JSONDecodeError):  # it is starting
                return False
            wanted = {"alertname": name, **labels}.items()
            return any(a["state"] == "firing" and wanted <= a["labels"].items() for a in alerts)

        def jobs_for_the_autoscaler() -> list[str]:
            query = ADAPTER.read_text().partition("metricsQuery:")[2]
            query = query.replace("<<.LabelMatchers>>", 'receiver="printer"')
            reply = fetch(prometheus, "/api/v1/query?" + urllib.parse.urlencode({"query": query}))
            return [series["value"][1] for series in json.loads(reply)["data"]["result"]]

        shop.run("ask", "hop/1", "Pass", "{}")
        for _ in range(3):  # one hangs, and two wait
            shop.run("ask", "hop/2", "Pass", '{"route": ["hop/3"], "by": "job", "end": "wait"}')
        shop.cause("crash", 777)
        eventually(lambda: fires("TroupeCrashLoop", kind="cart/*"), "a crash loop")
        self.assertFalse(fires("TroupeDeadLetters", kind="other"))
        eventually(lambda: jobs_for_the_autoscaler() == ["3"], "jobs that wait or run")
        shop.run("work", "pause", "printer")
        eventually(lambda: jobs_for_the_autoscaler() == ["1"], "only the job that runs")
        shop.cause("lost")
        server.sql(SLOW_COMMITS)
        eventually(lambda: fires("TroupeDeadLetters", kind="other"), "dead letters")
        eventually(lambda: fires("TroupeStoreSlow"), "a slow store")
        server.crash()
        eventually(lambda: fires("TroupeStoreDown"), "a store that is down")
        metrics = fetch(shop.http[0], "/metrics")
        subprocess.run(["promtool", "check", "metrics"], input=metrics, text=True, check=True)
        for name in re.findall(r"troupe_\w+", RULES.read_text()):
            self.assertIn(f"# TYPE {name} ", metrics)


if __name__ == "__main__":
    if not shutil.which("prometheus") or not shutil.which("promtool"):
        print("skipped: Prometheus is not installed")
        sys.exit(77)
    unittest.main()
