"""Parses the items of `expect` and the `when` conditions of timeline entries (docs/scenarios.md#expectations).

An expectation has a subject (`service: web`), a property (`running: 3`), and optional timing
(`within: 30s, after: crash`).
"""

from collections.abc import Mapping
from copy import copy
from typing import Any

from swarmsim.api.values import format_duration, format_times
from swarmsim.text import closest_match, describe_value, format_names, quoted_number_error, suggest
from ..compose.reader import KeyPath
from ..files.writer import as_flow
from ..language import selectors
from ..language.event_fields import KINDS
from ..language.event_guesses import corrected
from ..language.expectation import format_spec_field
from ..language.hints import intended_word, likely_keys
from ..language.problems import ProblemCollector, allowed_keys
from ..language.properties import CHECK_NAMES, PLACED_KEYS, PROPERTIES, RAFT_PROPERTIES, RECOVERY_KEYS, SUBJECTLESS_KEYS
from ..language.resolved import EventCondition, Expectation
from ..language.schema import SUBJECTS, AllServices, EventExpectation, TimingKeys, format_counts
from ..language.selectors import KnownNames
from ..language.time_refs import STEADY, AnchorResolver, TimeRef
from ..language.vocabulary import FUTURE_KEYS
from .event_counts import parse_event_fields

_END = TimeRef("end")
_PERIOD_KEYS = ("within", "reached_within", "after", "from", "until")


def parse_condition(
    data: Any, known: KnownNames, path: KeyPath, problems: ProblemCollector
) -> Expectation | EventCondition | None:
    """Parse an entry's `when:`, which is either an event or an expectation without timing keys."""
    if not isinstance(data, Mapping):
        text = f"`when` must be a mapping, not {describe_value(data)}; write when: {{service: web, running: 3}}"
        problems.add(path, text)
        return None
    if "event" in data:
        return _parse_event_condition(data, known, path, problems)
    timing_keys = [key for key in (*_PERIOD_KEYS, "at") if key in data]
    if timing_keys:
        key = timing_keys[0]
        hint = "a step waits without a time limit" if "do" in path else "add wait: 1s to the entry, or write at: crash"
        problems.add((*path, key), f"`{key}` is not allowed in `when`; {hint}")
        return None
    # The index 0 is a placeholder, because a condition is not an item of `expect`.
    expectation = _parse_expectation(0, data, known, path, problems, check_anchors=False)
    if expectation is not None and not (expectation.kind and expectation.kind.is_state):
        problems.add(path, f"`{expectation.text}` is not a state, so `when` cannot wait for it")
        return None
    return expectation


def _parse_event_condition(
    data: Mapping[Any, Any], known: KnownNames, path: KeyPath, problems: ProblemCollector
) -> EventCondition | None:
    name, count = data["event"], data.get("count", 1)
    if not _is_event(data, path, problems):
        return None
    if type(count) is not int or count < 1:
        text = quoted_number_error(count) or f"`count: {count}` is not a valid number of events; write count: 3"
        problems.add((*path, "count"), text)
        count = 1
    fields = {key: value for key, value in data.items() if key not in ("event", "count")}
    return parse_event_fields(name, fields, known, path, problems, count)


def _is_event(data: Mapping[Any, Any], path: KeyPath, problems: ProblemCollector) -> bool:
    name = str(data["event"])
    if name not in KINDS:
        meant = corrected(data)
        hint = f"write {as_flow(meant)}" if meant else suggest(name, KINDS, "`swarmsim list events` shows them all")
        problems.add((*path, "event"), f"unknown event `{name}`; {hint}")
    return name in KINDS


def _parse_event_count(
    index: int, data: Any, known: KnownNames | None, path: KeyPath, problems: ProblemCollector, check_anchors: bool
) -> Expectation | None:
    """Parse an item of `expect` that has the key `event`. The keys that its model lacks are the event's fields."""
    problems_before = len(problems.collected)
    if not _is_event(data, path, problems):
        return None
    timing_keys = (key for key in ("at", "within", "reached_within", "after") if key in data)
    if key := next((key for key in timing_keys if key not in KINDS[data["event"]]._fields), None):
        text = f"`event` is a counter and cannot be used with `{key}`; use from: and until: to set the period"
        problems.add((*path, key), text)
        return None
    fields = {key: value for key, value in data.items() if key not in allowed_keys(EventExpectation)}
    model = problems.validate(EventExpectation, {k: v for k, v in data.items() if k not in fields}, path, "`event`")
    if model is None or known is None:
        return None
    events = parse_event_fields(model.event, fields, known, path, problems)
    if check_anchors:
        _check_time_refs(model, known.entries, path, problems)
    _check_period(model, path, problems)
    if len(problems.collected) > problems_before:
        return None
    period = [f"{key} {time}" for key, time in (("from", model.from_), ("until", model.until)) if time]
    return Expectation(
        index=index,
        line=problems.line(path),
        text=" ".join([events.text, "count", format_counts(model.count), *period]),
        subject="event",
        target=events,
        value=model.count,
        from_=model.from_,
        until=model.until,
        nothing_happens=model.nothing_happens,
        nodes=events.nodes,
    )


def parse_expectations(
    data: Any, known: KnownNames | None, problems: ProblemCollector, check_anchors: bool
) -> list[Expectation]:
    """Parse `expect`. Names are resolved only if `known` is given, and anchors only if `check_anchors` is set."""
    if data is None:
        return []
    if not isinstance(data, list | tuple):
        text = f"`expect` must be a list, not {describe_value(data)}; write - {{service: web, running: 3}}"
        problems.add(("expect",), text)
        return []
    parsed = [_parse_expectation(i, item, known, ("expect", i), problems, check_anchors) for i, item in enumerate(data)]
    return [e for e in parsed if e is not None]


def _parse_expectation(
    index: int, data: Any, known: KnownNames | None, path: KeyPath, problems: ProblemCollector, check_anchors: bool
) -> Expectation | None:
    """Find an expectation's subject, validate its keys, and resolve its names. Record each mistake in `problems`."""
    if not isinstance(data, Mapping):
        text = f"an expectation must be a mapping, not {describe_value(data)}; write - {{service: web, running: 3}}"
        problems.add(path, text)
        return None
    if "event" in data:
        return _parse_event_count(index, data, known, path, problems, check_anchors)

    recovery_key = next((key for key in RECOVERY_KEYS if key in data), "")
    subjectless_key = next((key for key in SUBJECTLESS_KEYS if key in data), "")
    covers_all = bool(subjectless_key) and not _has_subject(data)  # `{restored_within: 30s}` is about all services
    subject = "service" if covers_all else _find_subject(data, path, problems)
    if subject is None or ("at" in data and not _accepts_moment(data, subject, path, problems)):
        return None
    problems_before = len(problems.collected)
    if recovery_key and not _accepts_recovery(recovery_key, data, subject, path, problems):
        return None
    if covers_all:
        model: Any = problems.validate(AllServices, dict(data), path, f"`{subjectless_key}`")
    else:
        model = problems.validate(SUBJECTS[subject], dict(data), path, f"`{subject}`")
    if model is None:
        return None

    prop = _find_property(model, subject, path, problems)
    _check_timing(model, subject, prop, path, problems)
    target = _expected_target(model, subject, known, path, problems) if known and not covers_all else None
    nodes = _parse_places(model, prop, known, path, problems)
    seen_by = _parse_observers(model, prop, known, path, problems)
    if known and check_anchors:
        _check_time_refs(model, known.entries, path, problems)
    if len(problems.collected) > problems_before:
        return None
    _check_period(model, path, problems)
    moment = model.at if "at" in data and model.at != _END else None
    after = moment or getattr(model, "after", None)
    batches = None
    if known and check_anchors and after:
        if recovery_key:
            _check_recovery_anchor(after, known.entries, path, problems)
        # The anchor can still be unknown here: the collector drops a problem that it already has for this line, so
        # the count above misses it. `check_key` then catches the error that `batches` raises.
        batches = problems.check_key((*path, "at" if moment else "after"), known.entries.batches, after)

    reached_within = (0, 0) if moment else getattr(model, "reached_within", None)
    return Expectation(
        index=index,
        line=problems.line(path),
        text=_format_expectation(model, subject, prop),
        subject=subject,
        target=target,
        property=prop,
        value=getattr(model, prop or subject),
        state=getattr(model, "state", None) or "",
        error=getattr(model, "error", None) or "",
        within=_within_range(getattr(model, "within", None) or reached_within),
        after=after,
        from_=_period_start(model, prop),
        until=getattr(model, "until", None),
        nothing_happens=getattr(model, "nothing_happens", False),
        must_last=reached_within is None,
        batches=batches or (),
        nodes=nodes,
        per=getattr(model, "per", None) or "",
        is_moment=moment is not None,
        seen_by=seen_by,
    )


def _has_subject(data: Mapping[Any, Any]) -> bool:
    """Return whether a key is a subject, such as `service`, or looks like a misspelled one."""
    return any(closest_match(str(key), SUBJECTS) for key in data)


def _accepts_moment(data: Mapping[Any, Any], subject: str, path: KeyPath, problems: ProblemCollector) -> bool:
    """Return True if `at` fits the property and the other keys. Else record a problem."""
    no_states = [key or subject for key, row in PROPERTIES.get(subject, {}).items() if not row.kind.is_state]
    if key := next((key for key in no_states if key in data), None):
        hint = "remove `at`" if key == "lost" else "remove `at`, or set a period with `from` and `until`"
        problems.add((*path, "at"), f"`{key}` has no value at a single moment; {hint}")
    elif key := next((key for key in _PERIOD_KEYS if key in data), None):
        problems.add((*path, "at"), f"`at` is a single moment, and cannot be combined with `{key}`; keep one of them")
    elif data["at"] is None:
        problems.add((*path, "at"), "`at`: the value is missing; write at: 80s, at: crash + 1m or at: end")
    else:
        return True
    return False


def _accepts_recovery(
    key: str, data: Mapping[Any, Any], subject: str, path: KeyPath, problems: ProblemCollector
) -> bool:
    """Return True if the `key`, one of `RECOVERY_KEYS`, fits the subject and the other keys. Else record a problem."""
    timing_keys = [other for other in ("within", "reached_within") if other in data]
    if key not in PROPERTIES.get(subject, {}) or data.get("leader", "any") != "any":
        leader = ", or to leader: any" if key in PROPERTIES["leader"] else ""
        problems.add((*path, key), f"`{key}` applies to a service, to all services if there is no subject{leader}")
    elif data[key] is None:
        problems.add((*path, key), f"`{key}`: the value is missing; write {key}: 30s")
    elif timing_keys:
        problems.add((*path, timing_keys[0]), f"`{key}` is a time limit itself, so remove `{timing_keys[0]}`")
    elif "after" in data and ("from" in data or "until" in data):
        text = (
            f"`after` sets one deadline for `{key}`, and cannot be combined with `from` and `until`; keep one of them"
        )
        problems.add((*path, "after"), text)
    else:
        return True
    return False


def _find_subject(data: Mapping[Any, Any], path: KeyPath, problems: ProblemCollector) -> str | None:
    subjects = [key for key in data if key in SUBJECTS]
    if len(subjects) == 1:
        return str(subjects[0])
    if subjects:
        quoted = " and ".join(f"`{s}`" for s in subjects)
        text = f"{quoted} in one expectation; an expectation can have only one subject, so split it in two"
        if {*subjects} == {"service", "node"}:
            text += "; to count a service's containers on some nodes, write `nodes` instead of `node`"
            text += ", and add per: node unless you mean their sum"
        problems.add((*path, subjects[1]), text)
        return None
    for key in data:
        if key in FUTURE_KEYS:
            text = f"`{key}` is reserved but not supported yet; see docs/reference/scenario-keys.md#reserved-words"
            problems.add((*path, key), text)
            return None
        prefix = str(key).split(":")[0]
        if prefix != key and prefix in SUBJECTS:
            problems.add((*path, key), f"unknown key `{key}` in `{prefix}`; a space is missing after the colon")
            return None
    for key in data:
        close = intended_word(str(key), [*SUBJECTS, *SUBJECTLESS_KEYS])
        if close and key not in (*SUBJECTLESS_KEYS, *TimingKeys.model_fields):
            problems.add((*path, key), f"unknown subject `{key}`; did you mean `{close}`?")
            return None
    declared = {key for model in SUBJECTS.values() for key in allowed_keys(model)}
    unknown = [key for key in data if key not in declared][:1]
    text = f"unknown subject `{unknown[0]}`" if unknown else "an expectation needs a subject"
    problems.add((*path, *unknown), f"{text}; write one of {', '.join(SUBJECTS)}")
    return None


def _find_property(model: Any, subject: str, path: KeyPath, problems: ProblemCollector) -> str:
    """Return the one property that the expectation checks, or "" if its subject needs none."""
    properties = PROPERTIES.get(subject, {"": None})
    present = [key for key in properties if getattr(model, key, None) is not None]
    state = getattr(model, "state", None)
    if subject == "service" and present == ["tasks"] and state is None:
        problems.add(path, "`tasks` requires `state`; add state: running")
    if subject == "service" and state is not None and present != ["tasks"]:
        problems.add((*path, "state"), "`state` requires `tasks`; add tasks: 3")
    if len(present) > 1:
        quoted = " and ".join(f"`{p}`" for p in present)
        advice = "write two expectations"
        if present[-1] in RECOVERY_KEYS and present[0] not in RECOVERY_KEYS:
            advice = f"`{present[-1]}` needs no count, because it compares with the desired number of replicas"
        problems.add((*path, present[1]), f"{quoted} in one expectation; {advice}")
    if "" not in properties and not present:
        error = getattr(model, "error", None)
        hint = "pending: 1.." if error else f"one of {likely_keys(properties)}"
        problems.add(path, f"`{subject}` needs a property; write {hint}")
        return ""
    if getattr(model, "error", None) and "pending" not in present:
        problems.add((*path, "error"), "`error` requires `pending`; add pending: 1..")
    return present[0] if present else ""


def _parse_places(model: Any, prop: str, known: KnownNames | None, path: KeyPath, problems: ProblemCollector) -> Any:
    """Check the keys `nodes` and `per`, and return the selector of `nodes` if there is one."""
    given = [key for key in ("nodes", "per") if key in model.model_fields_set]
    for key in given:
        if prop and prop not in PLACED_KEYS:
            problems.add((*path, key), f"`{key}` applies only to `running` and `serving`, not to `{prop}`")
        elif getattr(model, key) is None:
            problems.add((*path, key), f"`{key}`: the value is missing; for example, write nodes: w1 or per: node")
    if known is None or not given:
        return None
    nodes = None
    if model.nodes is not None:
        nodes = problems.check_key((*path, "nodes"), selectors.parse_expected_nodes, model.nodes, known)
    if model.per is not None:
        problems.check_key((*path, "per"), known.label_key, model.per, selectors.candidates(nodes) if nodes else ())
    return nodes


def _parse_observers(model: Any, prop: str, known: KnownNames | None, path: KeyPath, problems: ProblemCollector) -> Any:
    """Return the selector of `seen_by`, if there is one."""
    if "seen_by" not in model.model_fields_set or known is None:
        return None
    if prop and prop != "gossip":
        problems.add((*path, "seen_by"), f"`seen_by` applies only to `gossip`, not to `{prop}`")
    return problems.check_key((*path, "seen_by"), selectors.parse_expected_nodes, model.seen_by, known)


def _check_timing(model: Any, subject: str, prop: str, path: KeyPath, problems: ProblemCollector) -> None:
    """Record a problem if the timing keys do not fit each other or the property."""
    present = {key for key in TimingKeys.model_fields if getattr(model, key, None) is not None} - {"nothing_happens"}
    within_key = "reached_within" if "reached_within" in present else "within"
    row = PROPERTIES.get(subject, {}).get(prop)
    if prop == "uptime" and present & {within_key, "after"}:
        problems.add(path, "`uptime` has no deadline; use from: and until: to set its period")
    elif prop == "uptime" and getattr(model, "leader", "any") != "any":
        problems.add((*path, prop), "`uptime` applies to a service, or to leader: any")
    elif present >= {"within", "reached_within"}:
        problems.add((*path, within_key), "`within` and `reached_within` in one expectation; keep one of them")
    elif present & {within_key, "after"} and present & {"from_", "until"}:
        text = f"`{within_key}` and `after` cannot be combined with `from` and `until`; write two expectations"
        problems.add(path, text)
    elif prop == "lost" and present:
        hint = "to limit the period, set `at` and `for` on the `request` entry"
        problems.add(path, f"`lost` counts the requests of the whole run; {hint}")
    elif within_key in present and "after" not in present:
        text = f"`{within_key}` needs `after`, the time or the entry from which it counts"
        problems.add((*path, within_key), text)
    elif "after" in present and within_key not in present and prop not in RECOVERY_KEYS:
        problems.add((*path, "after"), "`after` needs `within`; write within: 30s")
    elif within_key in present and row is not None and row.kind.is_counter:
        text = f"`{prop}` is a counter and cannot be used with `{within_key}`; use from: and until: to set the period"
        problems.add((*path, within_key), text)


def _within_range(within: tuple[int, int] | None) -> tuple[int, int] | None:
    """Return the earliest and latest allowed time: `within: T` means 0 to T, and `within: A..B` means A to B."""
    if within is None:
        return None
    low, high = within
    return (0 if low == high else low, high)


def _check_time_refs(model: Any, resolver: AnchorResolver, path: KeyPath, problems: ProblemCollector) -> None:
    for key in ("after", "from", "until"):
        time_ref = getattr(model, "from_" if key == "from" else key, None)
        if time_ref is not None:
            problems.check_key((*path, key), resolver.check, time_ref)
    moment = getattr(model, "at", None) or _END
    if moment.anchor != _END.anchor:
        unlimited = copy(resolver)
        unlimited.duration = None  # a moment beyond it is UNKNOWN, and no error
        problems.check_key((*path, "at"), unlimited.check, moment)
    elif moment != _END:
        problems.add((*path, "at"), f"`{moment}` is after the end of the run; write at: end")


def _check_period(model: Any, path: KeyPath, problems: ProblemCollector) -> None:
    """Check that `from` is earlier than `until`. This is known only if both have the same anchor."""
    start, stop = getattr(model, "from_", None), getattr(model, "until", None)
    if start is None or stop is None or start.anchor != stop.anchor:
        return
    if start.low >= stop.low:
        problems.add(path, f"`from: {start}` must be earlier than `until: {stop}`")


def _check_recovery_anchor(after: TimeRef, resolver: AnchorResolver, path: KeyPath, problems: ProblemCollector) -> None:
    if after.anchor in resolver.runbooks:
        hint = f"remove `after` to judge every outage, or name a step, or write after: {after.anchor}.end"
        problems.add((*path, "after"), f"`after: {after.anchor}` would judge only the runbook's first step; {hint}")


def _period_start(model: Any, prop: str) -> TimeRef | None:
    """Return the value of `from`. For `uptime`, the default is `steady`."""
    start: TimeRef | None = getattr(model, "from_", None)
    if start is None and prop == "uptime":
        return TimeRef(STEADY)
    return start


def _expected_target(model: Any, subject: str, known: KnownNames, path: KeyPath, problems: ProblemCollector) -> Any:
    """Resolve the value of the subject's key, or the `services` of a waiver, into `Expectation.target`."""
    if "services" in model.model_fields_set:
        if model.convergence != "waived":
            problems.add((*path, "services"), "`services` requires convergence: waived")
        return tuple(problems.check_key((*path, "services"), known.service, name) for name in model.services)
    path, value = (*path, subject), getattr(model, subject)
    if subject == "service":
        # Even `when` may name a service that a program creates, because a misspelt name has no image or labels.
        return problems.check_key(path, known.service, value, bool(model.image or model.labels))
    if subject == "leader" and value in ("any", "none"):
        return value
    if subject == "leader" and isinstance(value, list | tuple):
        if word := next((word for word in ("any", "none") if word in value and word not in known.names), None):
            hint = "to rule out a server, write {event: BecameLeader, node: NAME, count: 0}"
            problems.add(path, f"`leader`: `{word}` must stand alone, not in a list; {hint}")
            return None
    if subject in ("node", "leader"):
        return problems.check_key(path, selectors.parse_expected_nodes, value, known)
    if subject == "violates" and value not in (names := (*CHECK_NAMES, *RAFT_PROPERTIES)):
        choices = f"the checks are {format_names(CHECK_NAMES)}, or name a property such as leader completeness"
        hint = suggest(str(value), names, choices)
        problems.add(path, f"`violates`: unknown check `{value}`; {hint}")
    return None


def _format_expectation(model: Any, subject: str, prop: str) -> str:
    """Format the expectation for reports, such as `web running 12 within 25s after crash`."""
    parts = _format_subject(model, subject, prop)
    if prop in ("state", "reachability"):
        parts.append(getattr(model, prop))
    elif prop == "labels":
        parts += [prop, format_spec_field(model.labels)]
    elif prop:
        parts += [prop.replace("_", " "), _format_value(model, subject, prop)]
    if prop in RECOVERY_KEYS and model.after:
        parts.append(f"after {model.after}")
    if "services" in model.model_fields_set:
        parts.append(f"only for {_format_target(model.services)}")
    if prop == "tasks":
        parts.append(str(model.state))
    for key, word in (("nodes", "on"), ("seen_by", "seen by"), ("per", "per")):
        if value := getattr(model, key, None):
            parts.append(f"{word} {_format_target(value)}")
    if getattr(model, "error", None):
        parts.append(f"with `{model.error}`")
    if getattr(model, "within", None):
        parts.append(f"within {format_times(model.within)} after {model.after}")
    if getattr(model, "reached_within", None):
        parts.append(f"reached within {format_times(model.reached_within)} after {model.after}")
    for key in ("at", "from_", "until"):
        if time := getattr(model, key, None):
            parts.append(f"{key.removesuffix('_')} {time}")
    return " ".join(parts)


def _format_subject(model: Any, subject: str, prop: str) -> list[str]:
    if isinstance(model, AllServices):
        return [] if prop == "uptime" else ["all services"]
    if subject in ("service", "node"):
        return [_format_target(getattr(model, subject))]
    return [subject, _format_value(model, subject, "")]


def _format_value(model: Any, subject: str, prop: str) -> str:
    value = getattr(model, prop or subject)
    if subject in PROPERTIES and PROPERTIES[subject][prop].value_type == "counts":
        return format_counts(value)
    if isinstance(value, bool):
        return str(value).lower()
    return format_duration(value) if isinstance(value, int) else _format_target(value)


def _format_target(value: Any) -> str:
    return f"[{', '.join(map(str, value))}]" if isinstance(value, list | tuple) else str(value)
