"""The conditions with which a lesson states its facts and goals (docs/lessons.md#conditions).

    {service: web, running: 6}                    any expectation of a scenario
    {event: BecameLeader, node: m3, count: 1..}   how many such events happened since the step or challenge began
    {entry: x=1, stored: 3.., committed: 0}       on how many Raft servers a proposed value is
    {message: IndirectPing, count: 1..}           the same for the messages that the picture shows
    {members: 3, of: 3}                           how many of the leader's voters are running, and how many it has
    {image: "api:2", running: 1..}                how many containers of that image are running

All are decided from the trace and from the recorded state of the Raft servers.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from copy import copy
from functools import partial
from typing import Any

from ..api.values import Micros
from ..checks import judge
from ..checks.verdict import Counts, counts_said, in_counts
from ..errors import said
from ..runner.result import Result
from ..scenario import expectations
from ..scenario.loader import Scenario
from ..scenario.problems import Path, Problems, keyed, unknown_key
from ..scenario.schema import EventAwaited, Expectation, parse_counts
from ..scenario.words import listed
from ..trace.recorder import plain
from ..web.recording import Recording, Server

#: What can be counted about a proposed value, and how a failure names it.
ENTRY_COUNTS = {"stored": "is stored on", "committed": "is committed on", "ever_stored": "has been stored on"}
#: The Raft and gossip messages that are recorded. A count of any other type would always be 0.
MESSAGES = (
    "RequestVote", "RequestVoteResponse", "PreVote", "PreVoteResponse", "AppendEntries", "AppendEntriesResponse",
    "Heartbeat", "HeartbeatResponse", "InstallSnapshot", "TimeoutNow", "ReadIndex", "ReadIndexResponse",
    "Ping", "IndirectPing", "Ack", "Nack", "StreamPing", "StreamAck", "Packet", "PushPull",
    "BulkSyncRequest", "BulkSync",
)  # fmt: skip


class Evidence:
    """What conditions look at. Events count from `since` on."""

    def __init__(self, result: Result, recording: Recording, since: Micros) -> None:
        self.result, self.since = result, since
        self.logs: dict[str, dict[int, str]] = {}  # a server that is off keeps its last log and commit index
        self.ever: dict[str, set[str]] = {}
        self.commits: dict[str, int] = {}
        self.running: dict[str, Server] = {}
        self.messages: Counter[str] = Counter()
        for kind, at, node, *values in recording.rows:
            if kind == "message" and at >= since and values[1] != "agent":
                self.messages[values[2]] += 1
            elif kind == "log":
                first, entries = values
                kept = {index: text for index, text in self.logs.get(node, {}).items() if index < first}
                self.logs[node] = kept | {index: text for index, (_, text) in enumerate(entries, first)}
                self.ever.setdefault(node, set()).update(_value(text) for _, text in entries)
            elif kind == "server" and values[0] is None:
                self.running.pop(node, None)
            elif kind == "server":
                server = self.running[node] = Server(*values[0])
                self.commits[node] = server.commit
                self.logs[node] = {i: text for i, text in self.logs.get(node, {}).items() if i <= server.last}


#: Returns "" if it holds, and otherwise what was seen.
Condition = Callable[[Evidence], str]


def _value(text: str) -> str:
    """A student who types `x = 1` means `x=1`."""
    return "".join(text.split())


def _entry(text: str, wanted: Mapping[str, Counts], seen: Evidence) -> str:
    value = _value(text)
    places = {node: [i for i, held in log.items() if _value(held) == value] for node, log in seen.logs.items()}
    found = {
        "stored": sum(map(bool, places.values())),
        "committed": sum(bool(at) and min(at) <= seen.commits.get(node, 0) for node, at in places.items()),
        "ever_stored": sum(value in values for values in seen.ever.values()),
    }
    return "; ".join(
        f"{text} {ENTRY_COUNTS[key]} {found[key]} of the servers, expected {counts_said(counts)}"
        for key, counts in wanted.items()
        if not in_counts(found[key], counts)
    )


def _members(counts: Counts, total: Counts, seen: Evidence) -> str:
    leaders = [server for server in seen.running.values() if server.role == "leader"]
    voters = max(leaders, key=lambda server: server.term).voters if leaders else []
    found = sum(name in seen.running for name in voters)
    if not in_counts(len(voters), total):
        return f"{len(voters)} members in all, expected {counts_said(total)}"
    return "" if in_counts(found, counts) else f"{found} running members, expected {counts_said(counts)}"


def _image(image: str, counts: Counts, seen: Evidence) -> str:
    history = seen.result.history
    running = [task.last.image for task in history.tasks.by_id.values() if task.container.at(history.end)]
    found = sum(image in (one, one.partition("@")[0]) for one in running)
    return "" if in_counts(found, counts) else f"running containers of {image}: {found}, expected {counts_said(counts)}"


def _messages(kind: str, counts: Counts, seen: Evidence) -> str:
    found = seen.messages[kind]
    return "" if in_counts(found, counts) else f"{found} × {kind}, expected {counts_said(counts)}"


def _events(wanted: EventAwaited, counts: Counts, seen: Evidence) -> str:
    found = sum(
        type(one.event).__name__ == wanted.event
        and one.at >= seen.since
        and all(str(plain(getattr(one.event, key))) == value for key, value in wanted.fields)
        for one in seen.result.trace
    )
    fields = "".join(f", {key}: {value}" for key, value in wanted.fields)
    return "" if in_counts(found, counts) else f"{found} × {wanted.event}{fields}, expected {counts_said(counts)}"


def _expected(expectation: Expectation, seen: Evidence) -> str:
    scenario = copy(seen.result.scenario)
    scenario.expect = [expectation]
    verdict = judge(scenario, seen.result.trace, seen.result.history)[0]
    return "" if verdict.passed else f"{verdict.name}: {verdict.seen}"


def check_message(kind: Any, path: Path, problems: Problems) -> None:
    if kind not in MESSAGES:
        problems.add(path, f"unknown message {said(kind)}; there are {listed(MESSAGES, len(MESSAGES))}")


def read_condition(words: Mapping[str, Any], scenario: Scenario, path: Path, problems: Problems) -> Condition | None:
    """None, with the problems noted, if the condition is not valid."""

    def counts(key: str, default: Any = None) -> Any:
        return problems.check((*path, key), lambda: keyed(key, lambda: parse_counts(words.get(key, default))))

    def allow(*keys: str) -> None:
        for key in words:
            if key not in keys:
                problems.add((*path, key), unknown_key(key, words, keys, "this condition"))

    if "event" in words:
        rest = {key: value for key, value in words.items() if key != "count"} | {"event": str(words["event"])}
        awaited = expectations.condition(rest, scenario.known, path, problems)
        return partial(_events, awaited, counts("count", "1..")) if isinstance(awaited, EventAwaited) else None
    if "entry" in words:
        allow("entry", *ENTRY_COUNTS)
        if len(words) == 1:
            problems.add(path, "say how many servers have the entry, such as `stored: 3..` or `committed: 0`")
        return partial(_entry, str(words["entry"]), {key: counts(key) for key in ENTRY_COUNTS if key in words})
    if "message" in words:
        allow("message", "count")
        check_message(words["message"], (*path, "message"), problems)
        return partial(_messages, words["message"], counts("count", "1.."))
    if "image" in words:
        allow("image", "running")
        return partial(_image, str(words["image"]), counts("running", "1.."))
    if "members" in words:
        allow("members", "of")
        return partial(_members, counts("members"), counts("of", "0.."))
    if "convergence" in words:
        problems.add(path, "`convergence` cannot be a condition of a lesson; use `service` or `node`")
        return None
    own = Problems(problems.file, lambda _: problems.line(path))
    found = expectations.expectations([words], scenario.known, own, anchors=True)
    problems.found += own.found
    return partial(_expected, found[0]) if found else None
