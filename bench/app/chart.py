"""Draws how far each row is from its bound, and answers against the offered load."""

import math
from html import escape

from works import Row

BOUND_X = 530
DOUBLING = 50  # pixels
LINE = 24


def label(x: float, y: float, text: str, anchor: str = "start") -> str:
    return f'<text x="{x}" y="{y}" text-anchor="{anchor}">{escape(text)}</text>'


def against_bound(row: Row) -> str:
    value = f"{row.value:,.0f}" if abs(row.value) >= 100 else f"{row.value:.3g}"
    if row.bound is None:
        return value
    return f"{value} (at {'least' if row.is_minimum else 'most'} {row.bound:,g})"


def draw(rows: list[Row]) -> str:
    height = LINE * (len(rows) + 2)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 820 {height}"'
        ' font-family="sans-serif" font-size="13">',
        f'<rect width="820" height="{height}" fill="white"/>',
    ]
    for step, text in ((-2, "4 times worse"), (0, "bound"), (2, "4 times better")):
        x = BOUND_X + step * DOUBLING
        parts += [label(x, 18, text, "middle"), f'<path d="M{x} 26V{height - 12}" stroke="#bbb"/>']
    for number, row in enumerate(rows):
        y = LINE * (number + 2)
        parts += [label(10, y, row.title), label(665, y, against_bound(row))]
        if row.bound is None:
            continue
        length = round(DOUBLING * max(-2.4, min(2.4, math.log2(row.margin()))))
        colour = "#2a78b5" if row.margin() >= 1 else "#d1622b"
        parts.append(f'<path d="M{BOUND_X} {y - 4}h{length}" stroke="{colour}" stroke-width="14"/>')
    return "\n".join([*parts, "</svg>\n"])


def draw_curves(curves: dict[str, list[tuple[float, float]]]) -> str:
    """Each point is the offered load and the answers in time, as multiples of the capacity."""

    def place(offered: float, answered: float) -> tuple[int, int]:
        return round(170 + 110 * math.log2(offered)), round(260 - 200 * answered)

    parts = [
        '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 310"'
        ' font-family="sans-serif" font-size="13">',
        '<rect width="720" height="310" fill="white"/>',
        label(10, 20, "answers in time ÷ capacity"),
        label(300, 300, "offered load ÷ capacity", "middle"),
    ]
    for share in (0, 0.5, 0.8, 1):
        y = place(1, share)[1]
        parts += [label(45, y + 4, f"{share:g}", "end"), f'<path d="M55 {y}H545" stroke="#bbb"/>']
    for offered, _ in next(iter(curves.values()), []):
        parts.append(label(place(offered, 0)[0], 278, f"{offered:g}", "middle"))
    colours = ("#2a78b5", "#d1622b", "#3b8f4f")
    for number, (name, points) in enumerate(curves.items()):
        line = " ".join("{},{}".format(*place(*point)) for point in points)
        stroke = f'stroke="{colours[number]}" stroke-width="3" fill="none"'
        y = 70 + LINE * number
        parts += [f'<polyline points="{line}" {stroke}/>', f'<path d="M565 {y - 4}h20" {stroke}/>']
        parts.append(label(592, y, name))
    return "\n".join([*parts, "</svg>\n"])
