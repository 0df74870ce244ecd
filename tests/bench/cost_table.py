"""Compares two builds' costs per request."""

from request_costs import Costs
from tables import TOLERANCE, table

LIMIT = 0.05
HEADS = ("Row", "Process", "Instructions", "Before", "Ratio", "System calls", "Before", "Ratio", f"Above {TOLERANCE:.0%}")


def compare(ours: Costs, before: Costs) -> tuple[str, list[str]]:
    """Returns the table, and the names of the rows whose instructions have grown by more than LIMIT."""
    rows, failed = [], []
    for (name, role), new in ours.items():
        old = before[name, role]
        instructions, calls = new.instructions / old.instructions, new.system_calls / old.system_calls
        marks = [what for what, ratio in (("instructions", instructions), ("system calls", calls)) if ratio > 1 + TOLERANCE]
        if instructions > 1 + LIMIT and name not in failed:
            failed.append(name)
        rows.append([
            name, role, f"{new.instructions:,.0f}", f"{old.instructions:,.0f}", f"{instructions:.3f}",
            f"{new.system_calls:.3f}", f"{old.system_calls:.3f}", f"{calls:.3f}", ", ".join(marks),
        ])  # fmt: skip
    return table(HEADS, rows), failed
