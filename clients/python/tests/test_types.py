"""The examples of the manual pass `mypy --strict`."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[1]
ROOT = PACKAGE.parents[1]
PAGES = [ROOT / "README.md", PACKAGE / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]
# What the examples leave to the reader.
IMPORTS = "from datetime import timedelta\nfrom typing import Any\nimport troupe\n"
OWN_NAMES = (
    "cart pieces draw convert convert_page pieces_of concatenate session write_frame".split()
)


def program_of(example):
    names = [f"{name}: Any" for name in OWN_NAMES if f"def {name}(" not in example]
    if not re.search("cluster = |as cluster", example):
        names.append("cluster: troupe.Client")
    example = re.sub(r"(?m)^async with.*(\n .*)*", in_coroutine, example)
    return IMPORTS + "\n".join([*names, example])


def in_coroutine(block):
    return "async def main() -> None:\n" + re.sub("(?m)^", "    ", block[0])


# Under --strict, it is an error to ignore a line that has none.
CALLS = """
from typing import assert_type
import troupe

async def main(blocking: troupe.Client, client: troupe.AsyncClient) -> None:
    assert_type(blocking.submit("a", "Run", {}, attempts=3, free_stops=True), troupe.Batch)
    batch = await client.submit(pool="a", message="Run", jobs={}, retention=None)
    assert_type(await batch.job(0), troupe.JobStatus)
    assert_type(await client.set_schedule("a", "@daily", "a", "Run", {}), troupe.ScheduleStatus)
    blocking.submit("a", "Run", {}, attempts="3")  # type: ignore[arg-type]
    await client.submit("a", "Run", {}, atempts=3)  # type: ignore[call-arg]
    await client.set_schedule("a", "@daily", "a", "Run", {}, delay=1)  # type: ignore[call-arg]
    await client.count_pool(7)  # type: ignore[arg-type]
"""


class TypesTest(unittest.TestCase):
    @unittest.skipUnless(shutil.which("mypy"), "mypy is missing")
    def test_the_examples_pass_mypy_strict(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "calls.py").write_text(CALLS)
        for place, page in enumerate(PAGES):
            examples = re.findall(r"(?ms)^```python\n(.*?)^```", page.read_text())
            for number, example in enumerate(examples):
                name = f"{page.stem.replace('-', '_')}_{place}_{number}.py"
                (folder / name).write_text(program_of(example))
                if module := re.match(r"# (\w+\.py)\n", example):  # another example may import it
                    (folder / module[1]).write_text(program_of(example))
        # From PYTHONPATH, mypy takes a package as an installed one, which needs py.typed.
        checked = subprocess.run(
            ["mypy", "--strict", f"--cache-dir={os.devnull}", "."],
            cwd=folder,
            env={**os.environ, "PYTHONPATH": str(PACKAGE)},
            capture_output=True,
            text=True,
        )
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)
