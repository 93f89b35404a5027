"""Turns the sentences of a report into HTML. Users' names in them stay text."""

import re
from collections.abc import Iterable
from html import escape
from itertools import groupby


def with_code(text: str) -> str:
    """Escape a text for HTML, and set what it has in backticks as code."""
    return re.sub("`([^`]+)`", r"<code>\1</code>", escape(text))


def with_units(text: str) -> str:
    """Do the same as `with_code`, and keep each quantity, such as `1 h 54 min` or `12 times`, on one line."""
    quantity = r"\b\d[\d.]*%? (d|h|min|m?s|times?|starts?|uptime)( [\d.]+ (h|min|s))*\b"
    return re.sub(quantity, r'<span class="quantity">\g<0></span>', with_code(text))


def lines_html(lines: Iterable[str]) -> str:
    """Return lines of the printed report as paragraphs. Those that are indented or aligned keep their layout."""
    parts = []
    for is_table, group in groupby(lines, lambda line: "  " in line):
        texts = list(map(with_units, filter(None, group)))
        table = '<pre tabindex="0">' + "\n".join(texts) + "</pre>"
        parts += [table] if is_table else [f'<p class="remark">{text}</p>' for text in texts]
    return "".join(parts)
