"""Prometheus watches six incidents of jobs at once, with the shipped rules."""

import json
import re
import shutil
import sys
import time
import unittest
import urllib.parse

from nodes import StoreTest
from prometheus import RULES, start_prometheus
from shop import fetch
from work_incidents import WorkIncidents

# An alert, whom it blames, and what its advised command must print.
EXPECTED = {
    ("TroupeWorkersInQuarantine", "n2"): "no CUDA device",
    ("TroupeJobsFailed", "mail"): "smtp: connection refused",
    ("TroupeJobsFailed", "parts"): "cover.png is no text",
    ("TroupeStageBlocked", "report"): "/0/parts",
    ("TroupeScheduleFailing", "nightly"): "cover.png is no text",
    ("TroupeScheduleFailing", "backups"): "was not over",
    ("TroupeWorkOld", "thumbs"): r"thumbs +job +{waiting} +2 ",
    ("TroupeJobHangs", "encode"): "film/0",
}
# A busy machine would raise these within seconds, and rightly.
ABOUT_THE_MACHINE = ("TroupeStore", "TroupeWorkersStuck", "TroupeNodeNotReady", "TroupeOverloaded")


def shortened(rules):
    """Minutes become seconds. Hours stay."""
    return "- alert: ".join(
        rule
        if rule.startswith(ABOUT_THE_MACHINE)
        else re.sub(r"(\d+) \* 60\b", r"\1", re.sub(r"\b(\d+)m\b", r"\1s", rule))
        for rule in rules.split("- alert: ")
    )


def key_of(labels):
    culprit = labels.get("site") or labels.get("schedule") or labels.get("receiver")
    return labels["alertname"], culprit


class WorkAlerts(StoreTest):
    def await_alerts(self, wanted):
        for _ in range(180):
            time.sleep(1)
            try:
                alerts = json.loads(fetch(self.prometheus, "/api/v1/alerts"))["data"]["alerts"]
            except (ConnectionError, json.JSONDecodeError):  # it is starting
                continue
            firing = {key_of(a["labels"]): a for a in alerts if a["state"] == "firing"}
            if firing.keys() == wanted:
                break
        self.assertEqual(set(firing), wanted)
        return firing

    def query(self, text):
        reply = fetch(self.prometheus, "/api/v1/query?" + urllib.parse.urlencode({"query": text}))
        return json.loads(reply)["data"]["result"]

    def test_each_raises_its_alert_until_the_repair(self):
        cluster = WorkIncidents(self)
        self.prometheus = start_prometheus(self, shortened(RULES.read_text()), cluster.http)
        cluster.stage()
        for key, alert in self.await_alerts(set(EXPECTED)).items():
            with self.subTest(key):
                self.assertIn(key[1], alert["annotations"]["summary"])
                advice = re.search(r"'troupe (.*?)'", alert["annotations"]["description"])[1]
                cause = EXPECTED[key].format(waiting=cluster.backlog - 2)
                self.assertRegex(cluster.run(*advice.split()), cause)
        self.assertEqual(self.query("troupe_asks_failed_total > 10"), [])
        self.assertIn("licence server", cluster.run("work", "logs", "film/0"))
        for words in ["why", "nightly"], ["schedule", "ls"], ["work", "ls"]:
            self.assertIn("the stage 0/parts has failed", cluster.run(*words))
        check = json.loads(fetch(cluster.http[1], "/v1/schedules/nightly?timeout=60s"))["check"]
        self.assertEqual([s["state"] for s in check["runs"][0]["stages"]], ["failed", "stuck"])

        cluster.repair()
        self.await_alerts(set())
        fired = self.query('count_over_time(ALERTS{alertstate="firing"}[1h])')
        self.assertEqual({key_of(series["metric"]) for series in fired}, set(EXPECTED))


if __name__ == "__main__":
    if not shutil.which("prometheus"):
        print("skipped: Prometheus is not installed")
        sys.exit(77)
    unittest.main()
