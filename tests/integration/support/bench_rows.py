"""What a measuring test hands to tests/bench/run: the rows of its table."""

import json
import os


def record(*cells):
    """Adds a row to the file that HOLDFAST_BENCH_ROWS names, if it names one."""
    if path := os.environ.get("HOLDFAST_BENCH_ROWS"):
        with open(path, "a", encoding="utf-8") as file:
            file.write(json.dumps(cells) + "\n")
