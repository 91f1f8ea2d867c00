"""Measures an application on three nodes, and other systems in turn. Prints the median round."""

import argparse
import sys

from chart import draw
from report import report
from works import all_works

flags = argparse.ArgumentParser("troupe-bench app", add_help=False)
flags.add_argument(
    "--skip-later",
    action="store_true",
    help="do not wait six minutes a round for the work that transfers leave for later",
)
sys.exit(report("app", all_works(not flags.parse_known_args()[0].skip_later), 3, draw, flags))
