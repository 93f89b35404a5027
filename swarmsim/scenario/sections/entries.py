"""Parses and validates the entries of a timeline (docs/scenarios.md#timeline).

Each entry has one verb, such as `crash` or `scale`, with its settings and a start time. One without a verb names a
moment. The work has two passes. `parse_drafts` validates each entry alone. `resolve_entries` and `check_anchors` then
resolve the references to nodes, services and other entries. An anchor is an entry's name used as a time, as in
`at: crash + 5s`.
"""

import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from functools import cache, partial
from itertools import groupby
from typing import Any

from swarmsim.api.values import Micros, parse_duration_range
from swarmsim.errors import ScenarioError
from swarmsim.text import closest_match, describe_value
from ..compose.reader import KeyPath
from ..deployment.deploys import check_known_stack, stacks
from ..faults.base import Fault, Repair
from ..language import selectors, time_refs
from ..language.hints import intended_word, likely_keys
from ..language.problems import ProblemCollector, unknown_key
from ..language.rates import RATE_KEYS, parse_rate
from ..language.repetition import (
    REPEAT_KEYS,
    EntryDraft,
    Runbook,
    check_length,
    expand_batches,
    expand_repetitions,
    parse_repeat,
)
from ..language.resolved import TimelineEntry
from ..language.runbooks import RUNBOOK_KEYS, expand_runbook, parse_period
from ..language.selectors import EACH, NODE_OF_EVENT, KnownNames, TargetOf, flatten
from ..language.time_refs import AnchorResolver, RunbookStep, entry_path
from ..language.vocabulary import FUTURE_KEYS, GROUPS, VERBS, check_host, check_name
from ..moment import MOMENT_KEYS, Moment
from ..steps.deploy import Deploy
from ..steps.update import Update
from .expectations import parse_condition

_RUNBOOK_EXAMPLE = "for_each: workers, do: [{drain: each}, {wait: 30s, activate: each}]"
#: The keys that a step of `do` cannot have, and why.
_NOT_IN_STEPS = {
    **dict.fromkeys(("for_each", "do"), "`for_each` cannot be nested, so write a second entry"),
    "at": "a step begins when the one before it has ended, so write wait: 30s",
    **dict.fromkeys(REPEAT_KEYS, "a step happens once for each node; `parallel` and `every` go beside `for_each`"),
    **dict.fromkeys(RATE_KEYS, "a fault with a rate is an entry of its own"),
    "repeat": "it goes beside `for_each`",
    "live": "remove it",
}
#: The keys that are not given to the verb's model.
_TIMING_KEYS = ("at", "name", "when", "wait", *REPEAT_KEYS, *RATE_KEYS)


def parse_drafts(data: Any, problems: ProblemCollector) -> tuple[list[EntryDraft], bool]:
    """Return the valid entries, with repetitions expanded, and whether all entries were valid."""
    if data is None:
        return [], True
    if not isinstance(data, list | tuple):
        text = f"`timeline` must be a list, not {describe_value(data)}; write - {{at: 10s, crash: w1}}"
        problems.add(("timeline",), text)
        return [], False
    results: list[EntryDraft | None] = []
    for index, item in enumerate(data):
        if is_live(item):
            continue
        if isinstance(item, Mapping) and ("for_each" in item or "do" in item):
            results += _read_runbook(index, item, problems) or [None]
        else:
            results.append(read_draft(index, item, problems))
    valid = [draft for draft in results if draft is not None]
    _assign_labels(valid)
    length = len(valid)
    for draft in valid:
        length += draft.repeat.times - 1
        if draft.repeat.times > 1 and not check_length(length, (*draft.path, "times"), problems):
            return valid, False
    return [copy for draft in valid for copy in expand_repetitions(draft)], len(valid) == len(results)


def _assign_labels(drafts: list[EntryDraft]) -> None:
    """Label each entry with its name, or else with its verb. A verb that several entries use is numbered: `crash 2`."""
    verb_counts = Counter(draft.verb for draft in drafts if not isinstance(draft.name, time_refs.OptionEntryName))
    ordinals: Counter[str] = Counter()
    names = {draft.name for draft in drafts} | {draft.runbook.name for draft in drafts if draft.runbook}
    for draft in drafts:
        ordinals[draft.verb] += 1
        draft.ordinal = ordinals[draft.verb]
        if draft.name:
            draft.label = draft.name
        elif verb_counts[draft.verb] > 1 or (draft.verb in names and isinstance(draft.action, Repair)):
            draft.label = f"{draft.verb} {draft.ordinal}"
        else:
            draft.label = draft.verb


def _read_runbook(index: int, data: Mapping[Any, Any], problems: ProblemCollector) -> list[EntryDraft]:
    """Return the steps of an entry with `for_each`, or [] if it is invalid. `expand_runbook` gives them their times."""
    path, problems_before = ("timeline", index), len(problems.collected)
    for key in data:
        if key in VERBS:
            problems.add((*path, key), f"`{key}` belongs in a step under `do`; write {_RUNBOOK_EXAMPLE}")
            return []
        if key not in RUNBOOK_KEYS and (text := unknown_key(key, data, RUNBOOK_KEYS, "`for_each`")):
            problems.add((*path, key), text)
            return []
    if "for_each" not in data:
        problems.add((*path, "do"), f"`do` requires `for_each`; write {_RUNBOOK_EXAMPLE}")
    if not isinstance(data.get("do"), list | tuple) or not data["do"]:
        problems.add((*path, "do"), f"`for_each` needs a list of at least one step in `do`; write {_RUNBOOK_EXAMPLE}")
        return []
    runbook = Runbook(
        nodes=data.get("for_each"),
        name=problems.check_key((*path, "name"), check_name, data["name"]) if "name" in data else None,
        at=_parse_start("for_each", data, path, problems),
        has_own_at="at" in data,
        when=data.get("when"),
        wait=_parse_wait(data, path, problems),
        repeat=parse_repeat({"parallel": 1, **data}, path, problems),
        period=problems.check_key((*path, "repeat"), parse_period, data["repeat"]) if "repeat" in data else None,
    )
    drafts = [_read_step(index, RunbookStep(runbook.name, n), item, problems) for n, item in enumerate(data["do"])]
    steps = [replace(draft, runbook=runbook) for draft in drafts if draft is not None]
    if len(steps) < len(drafts) or runbook.at is None:
        return []
    # With `every`, the next node begins at a fixed time, so nothing waits for the last step.
    awaited = steps[:-1] if runbook.repeat.every else steps
    for number, step in enumerate(awaited):
        is_repaired = any(later.action.can_end(step.action) for later in steps[number + 1 :])
        if not (step.has_end or step.action.is_instant or is_repaired):
            problems.add(step.path, f"`{step.verb}` never ends, so the next step cannot begin; write for: 30s")
    if runbook.when is not None and steps[0].when is not None:  # both would be the condition of one entry
        problems.add((*path, "when"), "`for_each` and its first step cannot both have `when`; write `at` here")
    return steps if len(problems.collected) == problems_before else []


def _read_step(index: int, step: RunbookStep, data: Any, problems: ProblemCollector) -> EntryDraft | None:
    path = entry_path(index, step)
    if not isinstance(data, Mapping):
        problems.add(path, f"a step must be a mapping, not {describe_value(data)}; write - {{drain: each}}")
    elif key := next((key for key in _NOT_IN_STEPS if key in data), ""):
        problems.add((*path, key), f"`{key}` is not allowed in a step of `do`; {_NOT_IN_STEPS[key]}")
    elif data.keys() <= {"when", "wait", "name"}:
        hint = "put `when` and `wait` into the next step, or into the first one to wait between nodes"
        problems.add(path, f"a step needs a verb; {hint}")
    else:
        return read_draft(index, {**data, "at": "0s"}, problems, step)
    return None


def is_live(data: Any) -> bool:
    """Return True if the entry was recorded in a live simulation. `live_entries.py` reads such entries."""
    return isinstance(data, Mapping) and data.get("live") is True


def read_draft(index: int, data: Any, problems: ProblemCollector, step: RunbookStep | None = None) -> EntryDraft | None:
    path = entry_path(index, step)
    if not isinstance(data, Mapping):
        problems.add(path, f"an entry must be a mapping, not {describe_value(data)}; write - {{at: 10s, crash: w1}}")
        return None
    if "live" in data:  # a valid `live: true` has been removed already
        problems.add((*path, "live"), f"`live` must be true, not {describe_value(data['live'])}; otherwise remove it")
        return None
    if data.get("when") is not None and all(key in MOMENT_KEYS for key in data):
        return _read_moment(index, data, problems)
    return _read_action(index, data, problems, step)


def _read_action(
    index: int, data: Mapping[Any, Any], problems: ProblemCollector, step: RunbookStep | None
) -> EntryDraft | None:
    path = entry_path(index, step)
    verb = _find_verb(data, path, problems)
    if verb is None:
        return None
    problems_before = len(problems.collected)
    rate = parse_rate(verb, data, path, problems)
    if len(problems.collected) > problems_before:
        _check_unknown_keys(verb, {key: data[key] for key in data if key not in RATE_KEYS}, path, problems)
        return None
    if rate is not None:
        data = {"at": time_refs.STEADY, **data}
    wait = _parse_wait(data, path, problems)
    at = _parse_start(verb, data, path, problems)
    name = data.get("name")
    if isinstance(name, str) and name.rstrip(" 0123456789") in (f"--{verb}", "--mtbf"):  # an option's entry
        name = time_refs.OptionEntryName(name)
    if "name" in data and not isinstance(name, time_refs.OptionEntryName):
        problems.check_key((*path, "name"), check_name, name)
    repeat = parse_repeat(data, path, problems)
    action_keys = {key: value for key, value in data.items() if key not in _TIMING_KEYS}
    if "mttr" in data:
        action_keys["for"] = data["mttr"]  # each failure replaces this mean with its own time
    _check_unknown_keys(verb, data, path, problems)
    if len(problems.collected) > problems_before:
        # Do not let the model report the unknown keys again. The other keys of `update` are Compose keys, and stay.
        action_keys = {k: v for k, v in action_keys.items() if k in entry_keys(verb) or VERBS[verb] is Update}
    action = problems.validate(VERBS[verb], action_keys, path, f"`{verb}`")
    if at is None and len(problems.collected) == problems_before:  # `update` has let a misspelled `at` pass
        problems.add(path, f"`at` is missing in `{verb}`; write at: 10s, or at: steady + 5s")
    if len(problems.collected) > problems_before or action is None or at is None:
        return None
    if name is None and getattr(action, "crash_point", False):  # so that `after: crash` still means the user's entry
        name = time_refs.OptionEntryName("crash point")
    if rate is not None and action.has_groups:
        rate = rate._replace(together=True)
    # The caller sets the ordinal and the label, which depend on the other entries.
    return EntryDraft(
        index=index,
        verb=verb,
        ordinal=0,
        label="",
        name=name,
        at=at,
        action=action,
        when=data.get("when"),
        wait=wait,
        repeat=repeat,
        has_own_at="at" in data,
        step=step,
        rate=rate,
    )


def _read_moment(index: int, data: Mapping[Any, Any], problems: ProblemCollector) -> EntryDraft | None:
    path, problems_before = ("timeline", index), len(problems.collected)
    if "name" not in data:
        problems.add(path, f"an entry needs a verb, or a `name` for its moment; write one of {likely_keys(VERBS)}")
        return None
    draft = EntryDraft(
        index=index,
        verb=Moment.verb,
        ordinal=0,
        label="",
        name=problems.check_key((*path, "name"), check_name, data["name"]),
        at=_parse_start(Moment.verb, data, path, problems),
        action=Moment(),
        when=data["when"],
        wait=_parse_wait(data, path, problems),
        has_own_at="at" in data,
    )
    return draft if len(problems.collected) == problems_before else None


def _parse_start(verb: str, data: Mapping[Any, Any], path: KeyPath, problems: ProblemCollector) -> Any:
    """Parse `at:`, which defaults to 0s in an entry with `when`. Return None if it is invalid or missing."""
    if "at" in data or "when" in data:
        return problems.check_key((*path, "at"), partial(time_refs.parse, allow_range=True), data.get("at", "0s"))
    is_misspelled = any(closest_match(str(key), ["at"]) or str(key).startswith("at:") for key in data)
    if not is_misspelled and not any(intended_word(str(key), ["mtbf"]) for key in data if key != "mtbf"):
        problems.add(path, f"`at` is missing in `{verb}`; write at: 10s, or at: steady + 5s")
    return None


def _parse_wait(data: Mapping[Any, Any], path: KeyPath, problems: ProblemCollector) -> tuple[Micros, Micros]:
    """Parse `wait:`, the range of the delay after the `when` condition becomes true, or before a step."""
    if "wait" not in data:
        return (0, 0)
    if "when" not in data and "do" not in path:
        problems.add((*path, "wait"), "`wait` requires `when`; to wait after another entry, write at: crash + 1s")
        return (0, 0)
    return problems.check_key((*path, "wait"), parse_duration_range, data["wait"]) or (0, 0)


@cache
def entry_keys(verb: str) -> list[str]:
    settings = [field.alias or name for name, field in VERBS[verb].model_fields.items() if name != verb]
    rate_keys = RATE_KEYS if issubclass(VERBS[verb], Fault) else ()
    return ["at", "when", "wait", verb, *settings, "name", *REPEAT_KEYS, *rate_keys]


@cache
def _all_settings() -> frozenset[str]:
    return frozenset(key for verb in VERBS for key in entry_keys(verb))


def _check_unknown_keys(verb: str, data: Mapping[Any, Any], path: KeyPath, problems: ProblemCollector) -> None:
    """Report unknown keys. The verb's model cannot do this, because it is not given `at` and `name`."""
    known = entry_keys(verb)
    for key in data:
        is_patch = VERBS[verb] is Update and _may_be_compose_key(key, data[key])
        if key in known or is_patch:
            continue
        text = unknown_key(key, data, known, f"`{verb}`")
        if text:
            problems.add((*path, key), text)


def _may_be_compose_key(key: Any, value: Any) -> bool:
    """Return True if the key could be a Compose key of an `update`, and is not a YAML typo such as `for:5s`."""
    return isinstance(key, str) and key not in FUTURE_KEYS and ":" not in key and value is not None


def _find_verb(data: Mapping[Any, Any], path: KeyPath, problems: ProblemCollector) -> str | None:
    """Return the entry's only verb. If it has none or several, record a problem and return None."""
    verbs = [key for key in data if key in VERBS]
    # No verb takes a mapping, so in an `update` entry, `deploy: {…}` is a Compose key and not a second verb.
    if "update" in verbs:
        verbs = [verb for verb in verbs if verb == "update" or not isinstance(data[verb], Mapping)]
    if len(verbs) == 1:
        return str(verbs[0])
    if len(verbs) > 1:
        quoted = " and ".join(f"`{v}`" for v in verbs)
        problems.add((*path, verbs[1]), f"{quoted} in one entry; an entry can have only one verb, so split it in two")
        return None
    for key in data:
        prefix = str(key).split(":")[0]
        if prefix != key and (prefix in VERBS or prefix == "at"):
            owner = f"`{prefix}`" if prefix in VERBS else "an entry"
            problems.add((*path, key), f"unknown key `{key}` in {owner}; a space is missing after the colon")
            return None
    # There is no verb. Look for a misspelled one, preferably among the keys that no verb has as a setting.
    others = [key for key in data if key not in ("at", "when", "wait", "name", "for", "via")]
    suspects = [key for key in others if key not in _all_settings()] or others
    for key in suspects:
        if close := intended_word(str(key), VERBS):
            problems.add((*path, key), f"unknown verb `{key}`; did you mean `{close}`?")
            return None
    unknown_verb = next(iter(suspects), None)
    if unknown_verb is not None:
        problems.add((*path, unknown_verb), f"unknown verb `{unknown_verb}`; choose from {likely_keys(VERBS)}")
    else:
        problems.add(path, f"an entry needs a verb; write one of {likely_keys(VERBS)}")
    return None


def resolve_entries(
    drafts: list[EntryDraft],
    known: KnownNames,
    duration: Micros | None,
    problems: ProblemCollector,
    stack: Any,
    can_resolve: bool,
    deploys: dict[str, Any],
) -> list[TimelineEntry]:
    """Resolve the selectors of the drafts. An entry with an invalid selector is kept, because anchors may name it.

    The selectors are skipped unless `can_resolve`, which says that the cluster and the stack are valid. The
    repetitions of a runbook's `deploy` steps are added to `deploys`.
    """
    _register_joining_hosts(drafts, known, problems)
    drafts = _expand(drafts, known, duration, problems)
    _check_names(drafts, problems)
    deploys |= {draft.label: deploys[draft.repeats] for draft in drafts if draft.step and draft.repeats in deploys}
    known.entries = AnchorResolver(drafts, duration)
    timeline = []
    for draft in drafts:
        path = draft.path
        targets: dict[str, Any] = {}
        via = when = None
        if can_resolve:
            targets = _resolve_targets(draft, known, deploys, problems)
            if getattr(draft.action, "via", None) is not None:
                name = draft.action.via
                allows_workers = draft.action.refused is not None or _may_become_manager(name, drafts, known)
                via = problems.check_key((*path, "via"), selectors.parse_manager, name, known, allows_workers)
            _check_targets(draft, targets, stacks(stack, deploys), problems)
            if draft.when is not None:
                owner = path[:2] if draft.runbook and draft.when is draft.runbook.when else path
                when = parse_condition(draft.when, known, (*owner, "when"), problems)
        entry = TimelineEntry(
            index=draft.index,
            line=problems.line(path),
            verb=draft.verb,
            ordinal=draft.ordinal,
            label=draft.label,
            name=draft.name,
            at=draft.at,
            action=draft.action,
            targets=targets,
            via=via,
            when=when,
            wait=draft.wait,
            repeats=draft.repeats,
            has_own_at=draft.has_own_at,
            step=draft.step,
            rate=draft.rate,
        )
        timeline.append(entry)
    return timeline


def _expand(
    drafts: list[EntryDraft], known: KnownNames, duration: Micros | None, problems: ProblemCollector
) -> list[EntryDraft]:
    """Replace the entries that have `parallel` or `for_each` with ordinary ones."""
    known.entries = AnchorResolver(drafts, duration)
    expanded: list[EntryDraft] = []
    remaining = len(drafts)
    for (index, runbook), group in groupby(drafts, lambda draft: (draft.index, draft.runbook)):
        own = list(group)
        remaining -= len(own)
        others = len(expanded) + remaining
        if runbook is not None:
            expanded += expand_runbook(runbook, own, others, known, problems)
            continue
        batches = [batch for draft in own for batch in expand_batches(draft, known, problems)]
        is_split = len(batches) > len(own)
        fits = not is_split or check_length(others + len(batches), ("timeline", index, "parallel"), problems)
        expanded += batches if fits else own
    return expanded


def _check_names(drafts: list[EntryDraft], problems: ProblemCollector) -> None:
    """Reject a `name` that another entry, repetition or runbook has too."""
    names = {draft.path[:2]: draft.runbook.name for draft in drafts if draft.runbook and draft.runbook.name}
    names |= {draft.path: draft.name for draft in drafts if draft.name and not draft.repeats}
    path_by_name: dict[str, KeyPath] = {}
    for path, name in sorted(names.items()):
        if path_by_name.setdefault(name, path) != path:
            problems.add((*path, "name"), f"two entries are called `{name}`; names must be unique")
    for draft in drafts:
        if draft.step and draft.step.round and (name := draft.step.round_name) in path_by_name:
            problems.add((*path_by_name[name], "name"), f"`{name}` is also the name of a round; choose another name")
        if draft.label in path_by_name and (draft.repeats or not draft.name):
            text = f"an unnamed `{draft.verb}` is already called `{draft.label}`"
            if draft.repeats:
                text = f"`{draft.name}` is also the name of a repetition (line {problems.line(draft.path)})"
            problems.add((*path_by_name[draft.label], "name"), f"{text}; choose another name")


def _may_become_manager(name: str, drafts: list[EntryDraft], known: KnownNames) -> bool:
    """Return True if an entry may promote the host, or join it as a manager. Only the run can show when."""
    for draft in drafts:
        if not draft.action.can_add_managers or getattr(draft.action, "role", "") == "worker":
            continue
        try:
            names = selectors.candidates(_parse_target("nodes", getattr(draft.action, draft.verb), known))
        except ValueError:
            continue  # reported for that entry
        if not names or name in names:
            return True
    return False


def _resolve_targets(
    draft: EntryDraft, known: KnownNames, deploys: Mapping[str, Any], problems: ProblemCollector
) -> dict[str, Any]:
    """Parse each field of the entry that names nodes, tasks or an object. An invalid one becomes None."""
    targets: dict[str, Any] = {}
    for key, kind in draft.action.selector_fields.items():
        value = "nodes" if draft.action.ends_all else getattr(draft.action, key)
        if isinstance(draft.action, Deploy):
            targets[key] = deploys[draft.label].name if draft.label in deploys else ""
        elif value is not None or key == draft.verb:
            path = (*draft.path, key)
            targets[key] = problems.check(path, _parse_target, kind, value, known, key=key.rstrip("_"))
    return targets


def _check_targets(draft: EntryDraft, targets: dict[str, Any], stacks: list[Any], problems: ProblemCollector) -> None:
    """Check that the entry can be applied to its targets."""
    path = draft.path
    awaits_event = isinstance(draft.when, Mapping) and "event" in draft.when
    for key, selector in targets.items():
        if not awaits_event and TargetOf(NODE_OF_EVENT) in flatten(selector):
            text = f"`{NODE_OF_EVENT}` needs an event; add when: {{event: TaskPlaced}} to this entry"
            problems.add((*path, key), text)
    if draft.action.has_groups and targets[draft.verb]:
        fixed = [filter(selectors.is_static, flatten(group)) for group in targets[draft.verb].parts]
        if reason := selectors.why_groups_overlap([[name for part in parts for name in part.names] for parts in fixed]):
            problems.add((*path, draft.verb), f"`{draft.verb}`: {reason}; keep it in one of them")
    if targets.get("request"):
        specs = [spec for stack in stacks for spec in stack.services]
        reason = draft.action.why_not_applicable(specs, targets["request"], targets.get("from_"))
        if reason:
            problems.add((*path, "request"), f"`request`: {reason}")
    if isinstance(draft.action, Update) and targets.get("update"):
        _check_patch(draft.action, targets["update"], stacks, path, problems)


def _register_joining_hosts(drafts: list[EntryDraft], known: KnownNames, problems: ProblemCollector) -> None:
    """Add the hosts of `join` entries to the known names, and reject names that are already taken."""
    for draft in drafts:
        if draft.verb != "join":
            continue
        path = (*draft.path, "join")
        if _is_multiple_hosts(draft.action.join) or (draft.step and draft.action.join == EACH):
            continue  # existing hosts
        name = problems.check_key(path, check_host, draft.action.join)
        if name is None:
            continue
        if name in known.names and (known.roles_unknown or any(_may_leave_swarm(d.action) for d in drafts)):
            continue  # the host may be outside the swarm by then, which only the run can show
        if name in known.names:
            hint = (
                "choose another name for the new node, or first take it out with `leave`, or `wipe` and `what: swarm`"
            )
            problems.add(path, f"`join`: the cluster already has a node `{name}`; {hint}")
        elif draft.action.role == "manager":
            known.managers = [*known.managers, name]
        else:
            known.workers = [*known.workers, name]


def _is_multiple_hosts(data: Any) -> bool:
    """Return True for a list, a range or a group, and False for the name of a single host."""
    return not isinstance(data, str) or ".." in data or data in GROUPS


def _parse_join_target(data: Any, known: KnownNames) -> selectors.NodeNames:
    """Parse the target of a `join`: a single host, which may be new, or several existing hosts."""
    if not _is_multiple_hosts(data):
        return selectors.NodeNames((str(data),))
    return selectors.NodeNames(tuple(selectors.candidates(selectors.parse_nodes(data, known))))


def _may_leave_swarm(action: Any) -> bool:
    """Return True if a host may be outside any swarm after this fault or step."""
    if action.verb == "join":
        return action.refused is not None
    return bool(action.verb == "leave" or (action.verb == "wipe" and action.what == "swarm"))


def _parse_target(kind: str, value: Any, known: KnownNames) -> Any:
    if kind == "service":
        return known.service(value)
    if kind == "stack":
        return check_known_stack(value, known.stacks)
    if kind in ("cluster", "network", "volume"):
        return str(value)
    if kind == "image":
        return known.image(value)
    if kind == "host":
        return _parse_join_target(value, known)
    return selectors.parse_nodes(value, known) if kind == "nodes" else selectors.parse_tasks(value, known)


def _check_patch(update: Update, service: str, stacks: list[Any], path: KeyPath, problems: ProblemCollector) -> None:
    """Validate the Compose keys of an `update` at load time, so that mistakes are reported before the run.

    The keys must be valid for at least one of the stacks that define the service.
    """
    if not update.patch:
        if not update.force:
            text = "`update` changes nothing; write a Compose key such as image: nginx:1.28, or force: true"
            problems.add(path, text)
        return
    errors: list[tuple[str, str]] = []  # each with its offer
    for stack in stacks:
        if not any(spec.name == service for spec in stack.services):
            continue
        try:
            stack.update(service, update.patch)
            return
        except ScenarioError as error:
            errors = errors or [(problem.text, problem.offer) for problem in error.problems]
        except ValueError as error:
            errors = errors or [(str(error), "")]
    for text, offer in errors:
        problems.add(path, text, offer)


def check_anchors(timeline: list[TimelineEntry], resolver: AnchorResolver, problems: ProblemCollector) -> None:
    """Report start times that are circular, refer to unknown entries, or come after the end of the run."""
    reported_cycles: set[frozenset[str]] = set()
    for entry in timeline:
        if entry.repeats and problems.collected:
            continue  # the problem would be reported again for every repetition
        path = (*entry.path[:2], "at")
        cycle = resolver.cycle_message(entry)
        if cycle:
            # Report each cycle once. Its message is like "a waits for crash 2 waits for a".
            members = frozenset(re.findall(r"[\w-]+(?: \d+)?(?= waits)", cycle))
            if members not in reported_cycles:
                problems.add(path, f"`at`: {cycle}")
            reported_cycles.add(members)
            continue
        if not (entry.is_periodic and entry.step and entry.step.order):  # a round may outlast `duration`
            problems.check_key(path, resolver.check, entry.at)
        for part in (part for selector in entry.targets.values() for part in flatten(selector)):
            if isinstance(part, TargetOf) and part.entry == entry.label:
                problems.add(path, f"`{part.entry}.target` is used by `{part.entry}` itself; refer to another entry")
