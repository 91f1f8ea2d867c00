"""Draws how far each row is from its gate."""

import math
from html import escape

from works import Row

GATE_X = 530
DOUBLING = 50  # pixels
LINE = 24


def label(x: float, y: float, text: str, anchor: str = "start") -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}">{escape(text)}</text>'


def against_gate(row: Row) -> str:
    value = f"{row.value:,.0f}" if abs(row.value) >= 100 else f"{row.value:.3g}"
    return f"{value} (gate {'≥' if row.is_minimum else '≤'} {row.gate:,g})"


def draw(rows: list[Row]) -> str:
    height = LINE * (len(rows) + 2)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 820 {height}"'
        ' font-family="sans-serif" font-size="13">',
        f'<rect width="820" height="{height}" fill="white"/>',
    ]
    for step, text in ((-2, "4 times worse"), (0, "gate"), (2, "4 times better")):
        x = GATE_X + step * DOUBLING
        parts += [label(x, 18, text, "middle"), f'<path d="M{x} 26V{height - 12}" stroke="#bbb"/>']
    for number, row in enumerate(rows):
        y = LINE * (number + 2)
        length = round(DOUBLING * max(-2.4, min(2.4, math.log2(row.margin()))))
        colour = "#2a78b5" if row.margin() >= 1 else "#d1622b"
        parts.append(f'<path d="M{GATE_X} {y - 4}h{length}" stroke="{colour}" stroke-width="14"/>')
        parts += [label(10, y, row.title), label(665, y, against_gate(row))]
    return "\n".join([*parts, "</svg>\n"])
