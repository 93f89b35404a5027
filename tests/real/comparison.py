"""Prints two recordings side by side. A difference is marked but is not an error: both sides make random choices."""

import textwrap
from collections.abc import Iterator
from difflib import SequenceMatcher
from itertools import zip_longest

from .recording import Recording

Changes = list[tuple[float, str]]
_WIDTH = 44


def side_by_side(real: Recording, model: Recording) -> str:
    rows = [("", "", real.engine, f"{model.engine}, seed {model.seed}")]
    for title, actual, modeled in (("Timeline", real.entries, model.entries), ("Changes", real.series, model.series)):
        rows += [("", "", "", ""), ("", title, "", "")]
        for subject in {**modeled, **actual}:
            left, right = actual.get(subject, []), modeled.get(subject, [])
            if not (subject.endswith(": update") and len(left) == len(right) == 1):
                mark = "" if _end(left) == _end(right) else "*"
                for n, cells in enumerate(_aligned(left, right)):
                    rows.append(("", "", *cells) if n else (mark, subject, *cells))
    rows += [("", "", "", ""), ("", "At the end", "", "")]
    for subject, simulated in model.tasks.items():
        observed = real.tasks.get(subject, "not observed")
        rows.append(("" if observed == simulated else "*", subject, observed, simulated))
    for service in model.services:
        rows.append(
            ("", f"{service}: unreachable", _seconds(real.time_down(service)), _seconds(model.time_down(service)))
        )
    width = max(len(row[1]) for row in rows)
    lines = [f"{real.scenario}, {real.duration:g} s", ""]
    for mark, subject, *texts in rows:
        wrapped = (textwrap.wrap(text, _WIDTH, subsequent_indent=" " * 10) or [""] for text in texts)
        for n, (first, second) in enumerate(zip_longest(*wrapped, fillvalue="")):
            lines.append(f"{'' if n else mark:1} {'' if n else subject:{width}}  {first:{_WIDTH}}  {second}".rstrip())
    lines += ["", "* ends differently. The scenario's expectations are not checked."]
    lines += [f"warning: {side.engine}: {warning}" for side in (real, model) for warning in side.warnings]
    return "\n".join(lines)


def _end(changes: Changes) -> str | None:
    """Return the last value without its error text, because the simulator formats errors as Docker's client does."""
    return changes[-1][1].partition(":")[0] if changes else None


def _aligned(left: Changes, right: Changes) -> Iterator[tuple[str, str]]:
    """Yield pairs of cells, aligned so that equal values are next to each other."""
    matcher = SequenceMatcher(None, [value for _, value in left], [value for _, value in right], autojunk=False)
    for _, a, b, c, d in matcher.get_opcodes():
        cells = ([f"{at:6.1f} s  {value}" for at, value in part] for part in (left[a:b], right[c:d]))
        yield from zip_longest(*cells, fillvalue="")


def _seconds(time: float | None) -> str:
    return "never answered" if time is None else f"{time:.1f} s"
