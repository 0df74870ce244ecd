"""Builds the programs that are measured, and refuses those that are not optimized."""

import pathlib
import subprocess

import machine
from servers import OURS, Failure, Make

RELEASE = machine.ROOT / "build/release/bin"


def build(*targets: str) -> None:
    for arguments in (["--preset", "release"], ["--build", "--preset", "release", "--target", *targets]):
        done = subprocess.run(["cmake", *arguments], cwd=machine.ROOT, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failure(f"cmake {' '.join(arguments)}:\n{done.stdout[-4000:]}{done.stderr[-4000:]}")


def require_optimized(node: pathlib.Path) -> None:
    """Raises Failure if the node, or the sentinel beside it, is a development build."""
    for program in (node, node.with_name("holdfast-sentinel")):
        if program.is_file() and "development build" in Make(OURS, program).version():
            raise Failure(
                f"{program} is a development build, so its figures would say nothing about a release. "
                "Measure the programs of the `release` preset, in build/release/bin, instead."
            )
