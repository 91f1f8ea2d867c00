"""Tests that run_page.py notices a page that is wrong, and how comments become Markdown."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from reference import comment_at, markdown_of


def run_page(block, before="", paths=()):
    with tempfile.TemporaryDirectory() as folder:
        page = Path(folder, "page.md")
        page.write_text(f"# Title\n\n{before}```console\n{block}```\n", "utf-8")
        script = Path(__file__).with_name("run_page.py")
        command = [sys.executable, script, page, *paths]
        done = subprocess.run(command, capture_output=True, text=True)
        return done.returncode, done.stdout.replace(f"{folder}/", "")


class RunPage(unittest.TestCase):
    def test_keeps_one_shell_and_waits_for_the_output_of_a_job(self):
        code, text = run_page("$ x=7\n$ echo $x is seven &\n7 … seven\n$ false  # exits with 1\n")
        self.assertEqual((code, text), (0, "page.md: 3 commands print what the page says\n"))

    def test_names_the_line_whose_output_differs(self):
        code, text = run_page("$ true\n$ echo 500\n300\n")
        self.assertEqual(code, 1)
        self.assertIn("page.md:5: `echo 500` exits with 0, and prints:\n500\n", text)

    def test_fails_on_an_exit_code_on_more_output_and_without_commands(self):
        for block in ("$ false\n", "$ echo error >&2\n", ""):
            self.assertEqual(run_page(block)[0], 1, block)

    def test_takes_a_line_of_dots_for_any_number_of_lines(self):
        for wanted in ("…\n", "1\n…\n4\n", "…\n1\n…\n3\n…\n"):
            self.assertEqual(run_page(f"$ seq 4\n{wanted}")[0], 0, wanted)
        for wanted in ("…\n3\n", "2\n…\n", "…\n3\n…\n2\n…\n", "1…4\n"):
            self.assertEqual(run_page(f"$ seq 4\n{wanted}")[0], 1, wanted)

    def test_saves_a_python_block_that_names_its_file(self):
        script = "```python\n# seven.py\nprint(7)\n```\n"
        self.assertEqual(run_page("$ python3 seven.py\n7\n", script)[0], 0)

    def test_saves_settings_and_links_a_file(self):
        settings = "```toml\n# n2.toml\nweight = 2\n```\n"
        self.assertEqual(run_page("$ ls\nn2.toml\ntools.test.py\n", settings, [__file__])[0], 0)

    def test_repeats_only_a_command_for_a_moment_later(self):
        self.assertEqual(run_page("$ echo $((++n))  # a moment later\n3\n")[0], 0)
        self.assertEqual(run_page("$ echo $((++n))\n3\n")[0], 1)

    def test_repeats_an_ask_without_an_answer_but_none_with_a_wrong_one(self):
        for first, remark, code in [
            ("return 75", "", 0),
            ("return 1", "", 1),
            ("echo 500", "", 1),
            ("true", "", 1),
            ("echo 0", "; 0 until then", 0),
            ("echo 500", "; 0 until then", 1),
        ]:
            block = f"$ ask() {{ if ((n++)); then echo 300; else {first}; fi; }}\n"
            block += f"$ ask  # a moment later{remark}\n300\n"
            self.assertEqual(run_page(block)[0], code, block)

    def test_forgives_no_crash(self):
        crash = "sh -c 'ulimit -c 0; kill -SEGV $$'"
        for block in (
            f"$ ((n++)) || {{ {crash}; }} 2>/dev/null  # a moment later\n",
            f"$ ((n++)) || {crash}; true  # a moment later\n",
            f"$ {crash}; true\n…\n",
        ):
            self.assertEqual(run_page(block)[0], 1, block)


class Reference(unittest.TestCase):
    def test_finds_the_comment_above_a_template_and_not_that_of_a_neighbour(self):
        lines = ["/// Sends.", "template <class M>", "void tell(M);", "int a;", "int b;  ///< B"]
        self.assertEqual([comment_at(lines, n) for n in (3, 4, 5)], ["Sends.", "", "B"])

    def test_keeps_code_and_signs(self):
        self.assertEqual(
            markdown_of('A Task<R> for "a/*" and `x<y>`:\n\n  f<A>();'),
            'A Task&lt;R> for "a/\\*" and `x<y>`:\n\n```cpp\nf<A>();\n```',
        )


if __name__ == "__main__":
    unittest.main()
