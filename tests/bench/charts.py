"""Draws a grid of bar charts as a small SVG file. The same figures give the same bytes."""

import dataclasses
import pathlib
import re

import matplotlib
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from figures import METRICS, Figures
from servers import OURS, REDIS, VALKEY

# The background is transparent, so all colours must stand out against both white and near-black.
INK, WHISKER = "#757c85", "#666d77"
COLOURS = {OURS: "#2f81f7", REDIS: "#d9604c", VALKEY: "#c79a1e"}
VARIANT = "#2aa79b"  # Holdfast in strict mode or behind the proxy
STYLE = {
    "svg.fonttype": "none", "svg.hashsalt": "holdfast", "font.size": 9, "text.color": INK, "font.family": "sans-serif",
    "font.sans-serif": ["Helvetica", "Arial", "DejaVu Sans"],
}  # fmt: skip
# In points.
WIDTH, LABELS, GAP, HEADING, BAR, VALUE = 630, 124, 10, 36, 15, 52


@dataclasses.dataclass(frozen=True)
class Bar:
    work: str
    make: str
    suffix: str = ""  # follows the make's name


@dataclasses.dataclass(frozen=True)
class Panel:
    title: str
    metric: str
    bars: tuple[Bar, ...]


def draw(rows: list[list[Panel]], figures: Figures, names: dict[str, str], file: pathlib.Path) -> None:
    """The panels of a row share the labels of their bars. Each has its own scale, which starts at zero."""
    heights = [HEADING + BAR * len(row[0].bars) + GAP for row in rows]
    height, width = sum(heights), (WIDTH - LABELS) / max(map(len, rows))
    with matplotlib.rc_context(STYLE):
        figure = Figure(figsize=(WIDTH / 72, height / 72))
        axes = figure.add_axes((0, 0, 1, 1), xlim=(0, WIDTH), ylim=(height, 0))
        axes.set_axis_off()
        for index, row in enumerate(rows):
            top = sum(heights[:index])
            for line, bar in enumerate(row[0].bars):
                axes.text(LABELS - 6, middle(top, line), names[bar.make] + bar.suffix, ha="right", va="center_baseline")
            for column, panel in enumerate(row):
                draw_panel(axes, panel, figures, LABELS + column * width, top, width - GAP - VALUE)
        figure.savefig(file, format="svg", transparent=True, metadata=dict.fromkeys(("Creator", "Date", "Format", "Type")))
    rounded = re.sub(r"(\d\.\d\d)\d{3,}", r"\1", file.read_text(encoding="utf-8"))
    file.write_text(re.sub(r"^ +| +$", "", rounded, flags=re.M), encoding="utf-8")


def middle(top: float, line: int) -> float:
    return top + HEADING + BAR * (line + 0.5)


def draw_panel(axes: Axes, panel: Panel, figures: Figures, left: float, top: float, width: float) -> None:
    metric = METRICS[panel.metric]
    axes.text(left, top + 17, panel.title.replace("`", ""), weight="bold")
    axes.text(left, top + 29, f"{metric} {'↑' if metric.higher_is_better else '↓'}", size=8)
    spreads = [figures.spread(bar.work, bar.make, panel.metric) for bar in panel.bars]
    scale = width / max([1e-9, *(spread.high for spread in spreads if spread)])
    for line, (bar, spread) in enumerate(zip(panel.bars, spreads)):
        y, end = middle(top, line), left
        if spread:
            low, median, end = (left + scale * max(0, value) for value in (spread.low, spread.median, spread.high))
            colour = VARIANT if bar.make == OURS and bar.suffix else COLOURS[bar.make]
            axes.barh(y, max(median - left, 0.7), BAR - 4, left, color=colour, linewidth=0, clip_on=False)
            whisker = ([low, low, low, end, end, end], [y - 3, y + 3, y, y, y - 3, y + 3])
            axes.plot(*whisker, color=WHISKER, linewidth=1, clip_on=False, solid_joinstyle="bevel")
        axes.text(end + 4, y, spread.brief(), va="center_baseline")
