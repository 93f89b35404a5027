"""Gives the uptimes of a run as lines for the terminal, and as JSON data.

Times are rounded down. Services share a row if they went down at the same times, and for as long.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from swarmsim.api.grouping import group_by
from swarmsim.text import count_of, format_rough, join_commas, natural_key
from ..checks.uptime_summary import assumptions, describe_outage, describe_uptime, name_of, notes, worst_outages
from ..history import History
from ..history.down_causes import causes_in, shares, time_by_entry
from ..history.long_runs import entry_points_by_downtime, is_long, measured_uptime, services_by_downtime
from ..history.outage_records import OutageRecord
from ..history.uptime import LEADER, Subject, count_all_starts_without_data, down_periods
from .columns import wrap_each

#: Longer names get a line of their own, above their text.
MAX_NAME_WIDTH = 28
#: The most rows for entry points, services and outages, from the longest form of the section to the shortest.
_SIZES = ((12, 12, 5), (12, 12, 2), (12, 8, 2), (12, 5, 1), (12, 3, 1), (6, 3, 1), (4, 2, 0), (2, 1, 0), (1, 1, 0))


def uptime_lines(history: History, room: int | None = None) -> list[str]:
    """Return as much of the section as fits into `room` lines, or all of it with exact times."""
    sentences, assumed = list(notes(history)), [f"  - {text}" for text in assumptions(history)]
    worst = group_by(worst_outages(history), lambda outage: describe_outage(history, outage, room is None))
    for entry_points, services, outages in [(None, None, None)] if room is None else _SIZES:
        rows = [
            *_rows(history, entry_points_by_downtime(history), entry_points, "more entry point"),
            *_rows(history, services_by_downtime(history), services, "more service"),
            (name_of(LEADER), describe_uptime(history, LEADER)),
        ]
        width = max(len(name) for name, _ in rows if len(name) <= MAX_NAME_WIDTH)
        texts = []
        for name, text in rows:
            texts += [f"{name:<{width}}  {text}"] if len(name) <= width else [name, f"{'':<{width}}  {text}"]
        texts += ["", *sentences]
        texts += [
            *worst_outage_texts(dict(list(worst.items())[:outages]), 4 if room else None),
            "Assumptions:",
            *assumed,
        ]
        lines = [line for text in texts for line in wrap_each([text], " " * 6) or [""]]
        if room is None or len(lines) <= room:
            break
    return lines


def worst_outage_texts(worst: Mapping[str, Sequence[OutageRecord]], max_names: int | None = None) -> Iterator[str]:
    """Yield a heading, and an indented line for each description and the outages that share it."""
    if worst:
        yield "Worst outages (at most one for each service):"
    for text, outages in worst.items():
        names = sorted((outage.service for outage in outages), key=natural_key)
        yield f"  {join_commas(names, max_names or len(names))} {text}"
    if any(outages[0].on_one_node_since is not None for outages in worst.values()):
        yield "Swarm does not move a task back when a node returns."


def _rows(history: History, subjects: Sequence[Subject], limit: int | None, noun: str) -> Iterator[tuple[str, str]]:
    """Yield the names and the text of each row. Subjects share one if they went down together, and for as long."""
    groups = list(group_by(subjects, lambda subject: _row_key(history, subject, limit is None)).values())
    shown = groups if limit is None or len(groups) == limit + 1 else groups[:limit]
    for group in shown:
        names = join_commas(sorted(map(name_of, group), key=natural_key), max(2, limit or len(group)))
        degraded = {history.downtime[name].total_degraded for name in group if isinstance(name, str)}
        differs = len(set(map(format_rough, degraded))) > 1
        text = describe_uptime(history, group[0], with_degraded=not differs)
        yield names, f"{text} · degraded for up to {format_rough(max(degraded))}" if differs else text
    if hidden := len(subjects) - sum(map(len, shown)):
        yield "…", f"{count_of(hidden, noun)}, which did no worse"


def _row_key(history: History, subject: Subject, is_exact: bool) -> tuple[str, tuple[int, ...]]:
    starts = tuple(period.since for period in down_periods(history, subject))
    return describe_uptime(history, subject, with_degraded=is_exact or not starts), starts


def entry_points_to_json(history: History, short_name: Callable[[str], str]) -> Iterator[dict[str, Any]]:
    assumed = {"assumptions": list(assumptions(history))} if is_long(history) else {}
    for path in history.application.entry_points:
        uptime = measured_uptime(history, path)
        lengths = [period.length / 1e6 for period in uptime.down_periods] if uptime else []
        yield {
            "name": path.name,
            "through": ["|".join(map(short_name, step.services)) for step in path.steps],
            "guessed": ["|".join(map(short_name, step.services)) for step in path.guessed],
            "uptime": uptime.percent if uptime else None,
            "longest_down": max(lengths, default=0.0) if uptime else None,
            "total_down": uptime.down / 1e6 if uptime else None,
            "starts_without_data": count_all_starts_without_data(history, path),
            "causes_by_entry": shares_by_entry(history, path),
            **assumed,
        }


def shares_by_entry(history: History, subject: Subject) -> dict[str, float]:
    uptime = measured_uptime(history, subject)
    return shares(time_by_entry(history, causes_in(history, subject, uptime.down_periods))) if uptime else {}
