"""Parses and evaluates the conditions in a lesson's facts and goals (docs/reference/lessons.md#conditions).

All conditions are evaluated from the trace and the recorded state of the Raft servers.
"""

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from swarmsim.analysis.checks import ScenarioBinding, judge
from swarmsim.analysis.checks.verdict import Counts, format_counts, in_counts
from swarmsim.analysis.report.sentences import describe, describe_kind
from swarmsim.analysis.web.recording import RecordedServer, Recording
from swarmsim.api.values import Micros
from swarmsim.runner.result import Result
from swarmsim.scenario.language.problems import Path, ProblemCollector, unknown_key
from swarmsim.scenario.language.resolved import EventCondition, Expectation
from swarmsim.scenario.language.schema import parse_counts
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.sections import expectations
from swarmsim.text import count_of, describe_value, format_names, format_timestamp, join_and

#: The keys of an `entry` condition, and their wording in a failure message.
ENTRY_COUNTS = {"stored": "is stored on", "committed": "is committed on", "ever_stored": "has been stored on"}
#: The Raft and gossip messages that are recorded. A count of any other type would always be 0.
MESSAGES = (
    "RequestVote", "RequestVoteResponse", "PreVote", "PreVoteResponse", "AppendEntries", "AppendEntriesResponse",
    "Heartbeat", "HeartbeatResponse", "InstallSnapshot", "TimeoutNow", "ReadIndex", "ReadIndexResponse",
    "Ping", "IndirectPing", "Ack", "Nack", "StreamPing", "StreamAck", "Packet", "PushPull",
    "BulkSyncRequest", "BulkSync",
)  # fmt: skip


class ConditionKind(NamedTuple):
    counts: Mapping[str, str | None]  # the keys that take a count, and their defaults
    example: str
    description: str


#: By the key that selects the kind. A condition without any of these keys is an expectation.
KINDS = {
    "event": ConditionKind(
        {"count": "1.."},
        "{event: BecameLeader, node: m3, count: 1}",
        "Counts the events with these fields since the step or challenge began (see docs/reference/events.md).",
    ),
    "entry": ConditionKind(
        dict.fromkeys(ENTRY_COUNTS),
        "{entry: x=1, stored: 3.., committed: 0}",
        "Counts the servers that have the proposed value in their log, know that it is committed, or have ever had "
        "it. Give at least one of the three. A server that is off counts with its last state.",
    ),
    "message": ConditionKind(
        {"count": "1.."},
        "{message: IndirectPing, count: 2..}",
        "Counts the Raft or gossip messages of this type that were sent since the step or challenge began.",
    ),
    "image": ConditionKind(
        {"running": "1.."}, '{image: "api:2", running: 2}', "Counts the running containers of this image."
    ),
    "members": ConditionKind(
        {"members": None, "of": "0.."},
        "{members: 2, of: 3}",
        "Counts the leader's voters that are running, and with `of` all its voters. Both are 0 without a leader.",
    ),
}


class Evidence:
    """The state of a run that conditions are evaluated on. Events and messages before `since` do not count."""

    def __init__(self, result: Result, recording: Recording, since: Micros) -> None:
        self.result, self.since = result, since
        self.proposed: list[str] | None = None  # the values that the student has proposed, if she may propose any
        self.logs: dict[str, dict[int, str]] = {}  # a server that is off keeps its last log and commit index
        self.ever_stored: dict[str, set[str]] = {}  # all values that each server has ever stored
        self.commits: dict[str, int] = {}
        self.running: dict[str, RecordedServer] = {}
        self.messages: Counter[str] = Counter()
        for kind, at, node, *values in recording.rows:
            if kind == "message":
                _, protocol, message_type, *_ = values
                if at >= since and protocol != "agent":
                    self.messages[message_type] += 1
            elif kind == "log":
                first, entries = values
                kept = {index: text for index, text in self.logs.get(node, {}).items() if index < first}
                self.logs[node] = kept | {index: text for index, (_, text, *_) in enumerate(entries, first)}
                self.ever_stored.setdefault(node, set()).update(_normalize(text) for _, text, *_ in entries)
            elif kind == "server" and values[0] is None:  # the server has stopped
                self.running.pop(node, None)
            elif kind == "server":
                server = self.running[node] = RecordedServer(*values[0])
                self.commits[node] = server.commit
                self.logs[node] = {i: text for i, text in self.logs.get(node, {}).items() if i <= server.last}

    def has_committed_other(self, value: str, index: int) -> bool:
        logs = (self.logs[node] for node, commit in self.commits.items() if index <= commit)
        return any(_normalize(log.get(index, value)) != value for log in logs)


class Lost(str):
    """The description of a condition that no later action can make true."""


#: Returns "" if the condition holds, and otherwise a description of the actual state.
Condition = Callable[[Evidence], str]


def _normalize(text: str) -> str:
    """Remove whitespace, because a student who types `x = 1` means `x=1`."""
    return "".join(text.split())


def _check_count(actual: int, counts: Counts, noun: str, suffix: str = "") -> str:
    """Word a wrong count as a failed expectation is worded."""
    wanted = f"{format_counts(counts)} {noun}{'' if format_counts(counts).split()[-1] == '1' else 's'}{suffix}"
    seen = f"there {'was' if actual == 1 else 'were'} {actual or 'none'}"
    return "" if in_counts(actual, counts) else f"expected {wanted}, but {seen}"


def _check_entry(text: str, expected: Mapping[str, Counts], evidence: Evidence) -> str:
    value = _normalize(text)
    first_indexes = {}  # for each server that has the value
    for node, log in evidence.logs.items():
        if indexes := [index for index, stored in log.items() if _normalize(stored) == value]:
            first_indexes[node] = min(indexes)
    actual = {
        "stored": len(first_indexes),
        "committed": sum(index <= evidence.commits.get(node, 0) for node, index in first_indexes.items()),
        "ever_stored": sum(value in values for values in evidence.ever_stored.values()),
    }
    key = next((key for key, counts in expected.items() if not in_counts(actual[key], counts)), None)
    if key is None:
        return ""
    (low, high), stored = expected[key], actual["stored"]
    total = max((len(server.voters) for server in evidence.running.values()), default=0) or len(evidence.logs)
    subject = f"at {format_timestamp(evidence.result.history.end, ' s')}, {text}"
    seen = f"{subject} {ENTRY_COUNTS[key]} {actual[key]} of {total} servers, instead of {format_counts((low, high))}"
    keeps_commits = not evidence.result.scenario.without
    if actual[key] > low:  # too many
        return Lost(seen) if key == "ever_stored" or (high == 0 and actual["committed"] and keeps_commits) else seen
    if not actual["ever_stored"]:
        return seen if evidence.proposed is None else _why_never_stored(text, evidence.proposed)
    if keeps_commits and all(evidence.has_committed_other(value, index) for index in first_indexes.values()):
        seen = f"{subject} is lost, because another entry has taken its place in the log"
        return Lost(seen) if evidence.proposed is None else f"{seen}; propose it again"
    if key == "committed" and 2 * stored <= total:
        return f"{subject} is stored on {stored} of {total} servers, and needs {total // 2 + 1} to be committed"
    return seen


def _why_never_stored(text: str, proposed: list[str]) -> str:
    if _normalize(text) in map(_normalize, proposed):
        return f"{text} was proposed, but no leader accepted it"
    return f"{text} was not proposed, only {join_and(proposed, 3)}" if proposed else "no value was proposed"


def _check_members(counts: Counts, total: Counts, evidence: Evidence) -> str:
    """Check the number of the leader's voters against `total`, and the number that are running against `counts`."""
    leaders = [server for server in evidence.running.values() if server.role == "leader"]
    voters = max(leaders, key=lambda server: server.term).voters if leaders else []
    actual = sum(name in evidence.running for name in voters)
    text = _check_count(len(voters), total, "member") or _check_count(actual, counts, "running member")
    return "there is no leader, so no members can be counted" if text and not leaders else text


def _check_image(image: str, counts: Counts, evidence: Evidence) -> str:
    history = evidence.result.history
    running = [task.last.image for task in history.tasks.by_id.values() if task.container.at(history.end)]
    actual = sum(image in (reference, reference.partition("@")[0]) for reference in running)
    text = _check_count(actual, counts, "running container", f" of {image}")
    others = sorted({reference.partition("@")[0] for reference in running})
    return f"{text}; the containers run {join_and(others, 3)}" if text and others and not actual else text


def _check_message_count(kind: str, counts: Counts, evidence: Evidence) -> str:
    text = _check_count(evidence.messages[kind], counts, f"{kind} message")
    return Lost(text) if text and evidence.messages[kind] > counts[0] else text


def _check_event_count(expected: EventCondition, counts: Counts, evidence: Evidence) -> str:
    result = evidence.result
    events = ScenarioBinding(result.scenario, result.history).events(expected, [])
    counted = [
        each for each in result.trace.of(events.kind) if each.at >= evidence.since and events.matches(each.event)
    ]
    if in_counts(len(counted), counts):
        return ""
    if not counted:
        return f"“{describe_kind(events.kind, dict(expected.fields))}” has not happened"
    actions = result.history.actions
    seen = join_and([f"{describe(e.event, actions.get(e.seq))} at {format_timestamp(e.at, ' s')}" for e in counted], 3)
    if counts[1] != 0:
        seen += f", which is {count_of(len(counted), 'time')} instead of {format_counts(counts)}"
    return Lost(seen) if len(counted) > counts[0] else seen


def _check_expectation(expectation: Expectation, evidence: Evidence) -> str:
    scenario = evidence.result.scenario.copy_with(expect=[expectation])
    verdict = judge(scenario, evidence.result.trace, evidence.result.history)[0]
    if verdict.passed:
        return ""
    explanation = verdict.explanation
    if explanation is None:
        return f"{verdict.name}: {verdict.seen}"
    if verdict.certain_at is None or verdict.certain_at >= evidence.result.history.end:
        return explanation.headline
    return Lost(" ".join([f"{explanation.headline}.", *explanation.sentences[:2]]).removesuffix("."))


def validate_message_type(kind: Any, path: Path, problems: ProblemCollector) -> None:
    if kind not in MESSAGES:
        problems.add(path, f"unknown message {describe_value(kind)}; there are {format_names(MESSAGES, len(MESSAGES))}")


def read_condition(
    data: Mapping[str, Any], scenario: Scenario, path: Path, problems: ProblemCollector
) -> Condition | None:
    """Parse a condition. If it is invalid, add the errors to `problems` and return None."""
    kind = next((name for name in KINDS if name in data), "")
    if kind == "image" and "service" in data:
        kind = ""  # an expectation on the service's image

    def counts(key: str) -> Any:
        return problems.check_key((*path, key), parse_counts, data.get(key, KINDS[kind].counts[key]))

    if kind and kind != "event":  # an event also takes its own fields
        keys = tuple(dict.fromkeys([kind, *KINDS[kind].counts]))
        for key in data:
            if key not in keys:
                problems.add((*path, key), unknown_key(key, data, keys, "this condition"))

    if kind == "event":
        rest = {key: value for key, value in data.items() if key != "count"} | {"event": str(data["event"])}
        condition = expectations.parse_condition(rest, replace(scenario.known, has_live_entries=True), path, problems)
        if not isinstance(condition, EventCondition):
            return None
        return partial(_check_event_count, condition, counts("count"))
    if kind == "entry":
        if len(data) == 1:
            problems.add(path, "say how many servers have the entry, such as `stored: 3..` or `committed: 0`")
        return partial(_check_entry, str(data["entry"]), {key: counts(key) for key in ENTRY_COUNTS if key in data})
    if kind == "message":
        validate_message_type(data["message"], (*path, "message"), problems)
        return partial(_check_message_count, data["message"], counts("count"))
    if kind == "image":
        return partial(_check_image, str(data["image"]), counts("running"))
    if kind == "members":
        return partial(_check_members, counts("members"), counts("of"))
    if "convergence" in data:
        problems.add(path, "`convergence` cannot be a condition of a lesson; use `service` or `node`")
        return None
    nested_problems = ProblemCollector(problems.file, lambda _: problems.line(path))
    parsed = expectations.parse_expectations([data], scenario.known, nested_problems, check_anchors=True)
    problems.collected += nested_problems.collected
    return partial(_check_expectation, parsed[0]) if parsed else None
