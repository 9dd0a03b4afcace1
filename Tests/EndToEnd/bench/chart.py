# A bar chart as SVG: groups of bars on one scale, each bar with its name and its value.
from xml.sax.saxutils import escape

WIDTH, MARGIN, NAMES, VALUES, LINE = 760, 16, 150, 60, 18
STYLE = """
text { font: 12px system-ui, sans-serif; fill: #1c2230 }
.title { font-weight: 600 } .name { text-anchor: end } .page { fill: #fff }
.ours { fill: #2560c9 } .theirs { fill: #9aa3b2 }
@media (prefers-color-scheme: dark) {
  text { fill: #e3e7ee } .page { fill: #0f1217 } .ours { fill: #5b93f5 } .theirs { fill: #677084 }
}
"""


def text(x, y, kind, content):
    return f'<text x="{x:.0f}" y="{y}" class="{kind}">{escape(content)}</text>'


def draw(title, groups):
    """`groups` maps a title to bars of name, value, and whether it is Martlet."""
    most = max((value for bars in groups.values() for _, value, _ in bars), default=1)
    left, y = MARGIN + NAMES, MARGIN + 10
    shapes = [text(MARGIN, y, "note", title)]
    for group, bars in groups.items():
        y += LINE + 8
        shapes.append(text(MARGIN, y, "title", group))
        for name, value, is_ours in bars:
            y += LINE
            length = value / most * (WIDTH - left - VALUES - MARGIN)
            shapes += [
                text(left - 8, y, "name", name),
                f'<rect x="{left}" y="{y - 10}" width="{length:.1f}" height="12" rx="2"'
                f' class="{"ours" if is_ours else "theirs"}"/>',
                text(left + length + 6, y, "value", f"{value:,.0f}")]
    size = f'width="{WIDTH}" height="{y + MARGIN}"'
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {WIDTH} {y + MARGIN}">',
        f"<title>{escape(title)}</title>", f"<style>{STYLE}</style>",
        f'<rect {size} class="page"/>', *shapes, "</svg>\n"])
