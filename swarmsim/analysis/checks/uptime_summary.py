"""Describes each service's uptime and the worst outages, for the report, the figure and the page of a long run."""

from __future__ import annotations

from math import ceil

from swarmsim.text import count_of, join_and
from ..history import History
from ..history.long_runs import measured_uptime, services_by_downtime
from ..history.outage_records import OutageRecord, outage_records
from ..history.uptime import LEADER, format_uptime
from .verdict import format_length, format_seconds

MAX_SERVICES, MAX_OUTAGES = 12, 5
#: Has parentheses, because a service may be named `leader`.
LEADER_LABEL = "(leader)"
SCOPE = "Only the failures in the file are counted."


def uptime_lines(history: History) -> list[str]:
    """Return the section for the terminal, not yet wrapped."""
    rows = uptime_rows(history)
    width = max(len(name) for name, _ in rows)
    lines = [*(f"{name:<{width}}  {text}" for name, text in rows), SCOPE]
    if skipped := history.entries.skipped_repairs:
        lines.append(f"The repairs that were under way at {format_seconds(skipped.since)} were ended there.")
    outages = worst_outages(history)
    shown = outages[:MAX_OUTAGES]
    if shown:
        lines.append(f"worst outages ({len(shown)} of {len(outages)}):")
    for outage in shown:
        headline, cause = describe_outage(history, outage)
        lines += [f"  {headline}", f"      {cause}"]
    if any(outage.on_one_node_since is not None for outage in shown):
        lines.append("Swarm does not move a task back when a node returns.")
    return lines


def uptime_rows(history: History) -> list[tuple[str, str]]:
    """Return a label and a text for each of the worst services, and for the leader."""
    names = services_by_downtime(history)
    rows = [(name, describe_uptime(history, name)) for name in names[:MAX_SERVICES]]
    if rest := names[MAX_SERVICES:]:
        rows.append(("…", f"{count_of(len(rest), 'more service')}, down for no longer than these"))
    return [*rows, (LEADER_LABEL, describe_uptime(history, LEADER))]


def describe_uptime(history: History, name: str) -> str:
    """Return a text such as `99.99946% uptime · down 9 times, 170.1 s in total · degraded for 19.6 s`."""
    uptime = measured_uptime(history, name)
    if uptime is None:
        return "uptime not measured"
    parts = [f"{format_uptime(uptime.percent)} uptime"]
    if uptime.down:
        state = "no leader" if name == LEADER else "down"
        parts.append(f"{state} {count_of(len(uptime.down_periods), 'time')}, {format_length(uptime.down)} in total")
    if name != LEADER and (degraded := history.downtime[name].total_degraded):
        parts.append(f"degraded for {format_length(degraded)}")
    if name != LEADER and history.is_longer_unreachable(name):
        parts.append(f"unreachable for {format_length(history.unreachable[name].total_down)}")
    return " · ".join(parts)


def worst_outages(history: History) -> list[OutageRecord]:
    """Return all outages, by their time down and then by their length. Each service's worst one comes first."""
    outages = (outage for name in history.downtime for outage in outage_records(history, name))
    ranked = sorted(outages, key=lambda outage: (-outage.down, outage.since - outage.until))
    worst = {outage.service: outage for outage in reversed(ranked) if outage.down}
    return sorted(ranked, key=lambda outage: outage is not worst.get(outage.service))


def describe_outage(history: History, outage: OutageRecord) -> tuple[str, str]:
    """Return what happened and why. The cause is empty if the service was degraded without any timeline entry."""
    at = outage.down_since or outage.since
    length = format_length(outage.down or outage.until - outage.since)
    time = format_seconds(ceil(at / 100_000) * 100_000)  # rounded up, so that `why --at` sees the outage
    headline = f"{outage.service} {'down' if outage.down else 'degraded'} for {length}, at {time}"
    if not outage.is_over:
        headline += "; not recovered at the end"
    verb, colon, circumstance = outage.cause.partition(": ")
    if outage.on_one_node_since is not None:
        desired = history.services.by_name[outage.service].desired.at(at)
        replicas = "both replicas" if desired == 2 else f"all {desired} replicas"
        node = "that node" if len(outage.nodes) == 1 else "one of them"
        circumstance = f"{replicas} had been on {node} since {format_seconds(outage.on_one_node_since)}"
    return headline, f"{verb} {join_and(outage.nodes)}".rstrip() + colon + circumstance
