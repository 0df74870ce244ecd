"""Prints what a JUnit file, of GoogleTest or pytest, says of each test that failed: the last lines of it."""

import sys
import xml.etree.ElementTree

LINES = 80

for case in xml.etree.ElementTree.parse(sys.argv[1]).iter("testcase"):
    failures = case.findall("failure") + case.findall("error")
    if failures:
        texts = [failure.text or failure.get("message", "") for failure in failures]
        texts += [output.text or "" for output in case.findall("system-out")]
        lines = "\n".join(texts).strip().splitlines()
        print(f"-- {case.get('classname', '')}::{case.get('name')}", *lines[-LINES:], sep="\n")
