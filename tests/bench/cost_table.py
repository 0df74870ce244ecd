"""Compares two builds' costs per request."""

from request_costs import Costs
from tables import TOLERANCE, table

LIMIT = 0.05
# These rows pay for a guarantee that the previous release lacks, so they have their own limits. Empty this after a release.
OWN_LIMITS = {
    "script": 0.10,  # A script copies what it overwrites, so that it can be undone. That costs 8%.
}
HEADS = ("Row", "Process", "Instructions", "Before", "Ratio", "System calls", "Before", "Ratio", f"Above {TOLERANCE:.0%}")


def compare(ours: Costs, before: Costs) -> tuple[str, list[str]]:
    """Returns the table, and the names of the rows whose instructions have grown by more than their limit."""
    rows, failed = [], []
    for (name, role), new in ours.items():
        old = before[name, role]
        instructions, calls = new.instructions / old.instructions, new.system_calls / old.system_calls
        marks = [what for what, ratio in (("instructions", instructions), ("system calls", calls)) if ratio > 1 + TOLERANCE]
        if instructions > 1 + OWN_LIMITS.get(name, LIMIT) and name not in failed:
            failed.append(name)
        rows.append([
            name, role, f"{new.instructions:,.0f}", f"{old.instructions:,.0f}", f"{instructions:.3f}",
            f"{new.system_calls:.3f}", f"{old.system_calls:.3f}", f"{calls:.3f}", ", ".join(marks),
        ])  # fmt: skip
    return table(HEADS, rows), failed
