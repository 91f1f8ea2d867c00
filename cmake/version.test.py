"""One number names a release: in the library, the Python client, the chart and the changelog."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


def versions(path, pattern):
    return re.findall(pattern, (ROOT / path).read_text(), re.MULTILINE)


class Version(unittest.TestCase):
    def setUp(self):
        (self.version,) = versions("base/version.hpp", r'version = "(.+)"')

    def test_is_the_same_everywhere(self):
        python = versions("clients/python/pyproject.toml", r'^version = "(.+)"')
        chart = versions("deploy/helm/troupe/Chart.yaml", r"^version: (.+)")
        self.assertEqual((python, chart), ([self.version], [self.version]))

    def test_has_the_first_section_of_the_changelog_and_is_above_all_others(self):
        first, *earlier = versions("CHANGELOG.md", r"^## (\S+)")
        self.assertEqual(first, self.version)
        for other in earlier:
            self.assertGreater([*map(int, first.split("."))], [*map(int, other.split("."))])


if __name__ == "__main__":
    unittest.main()
