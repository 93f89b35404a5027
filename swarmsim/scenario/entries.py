"""The entries of a timeline: one verb each, its settings, its moment, its selectors (docs/scenarios.md#timeline).

First the words of each entry by itself (`drafts`); then, with all of them known, what they say of one another and of
the cluster (`entries`, `check_anchors`).
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from ..api.values import Micros, parse_times
from ..errors import ScenarioError, said
from ..faults.wipe import Wipe
from ..workload.deploy import Deploy
from ..workload.join import Join
from ..workload.leave import Leave
from ..workload.request import Request
from ..workload.update import Update
from . import moments, selectors
from .deploys import known_stack, stacks
from .expectations import condition
from .moments import Moments
from .problems import Problems, keyed, unknown_key
from .repeated import KEYS as REPEATS
from .repeated import Draft, in_turns, repeated
from .repeated import read as read_repeat
from .schema import Entry
from .selectors import NODE_OF_EVENT, Known, TargetOf, flat
from .words import GROUPS, KEYS_NOT_YET, VERBS, check_host, check_name, did_you_mean


def drafts(data: Any, problems: Problems) -> tuple[list[Draft], bool]:
    """The entries whose words are right, and whether all are."""
    if data is None:
        return [], True
    if not isinstance(data, list | tuple):
        problems.add(("timeline",), f"`timeline` must be a list, not {said(data)}; write - {{at: 10s, crash: w1}}")
        return [], False
    read = [read_draft(i, words, problems) for i, words in enumerate(data) if not is_live(words)]
    found = [d for d in read if d is not None]
    times = Counter(d.verb for d in found if not isinstance(d.name, moments.ByOption))
    many = {verb for verb, number in times.items() if number > 1}
    names: dict[str, int] = {}
    ordinals: dict[str, int] = {}
    for draft in found:
        draft.ordinal = ordinals[draft.verb] = ordinals.get(draft.verb, 0) + 1
        draft.label = draft.name or (f"{draft.verb} {draft.ordinal}" if draft.verb in many else draft.verb)
        if draft.name in names:
            problems.add(
                ("timeline", draft.index, "name"), f"two entries are called `{draft.name}`; names must be unique"
            )
        elif draft.name:
            names[draft.name] = draft.index
    for draft in found:
        if not draft.name and draft.label in names:
            text = f"an unnamed `{draft.verb}` is already called `{draft.label}`; choose another name"
            problems.add(("timeline", names[draft.label], "name"), text)
    every = [repeated(draft) for draft in found]
    for one in (again for _, *others in every for again in others):
        if one.name in names:
            text = f"`{one.name}` is also the name of a repetition (line {problems.line(('timeline', one.index))})"
            problems.add(("timeline", names[one.name], "name"), f"{text}; choose another name")
    return [one for some in every for one in some], len(found) == len(read)


def is_live(words: Any) -> bool:
    """Was the entry recorded in a live simulation? `live_entries` reads those."""
    return isinstance(words, Mapping) and words.get("live") is True


def read_draft(index: int, words: Any, problems: Problems) -> Draft | None:
    path = ("timeline", index)
    if not isinstance(words, Mapping):
        problems.add(path, f"an entry must be a mapping, not {said(words)}; write - {{at: 10s, crash: w1}}")
        return None
    if "live" in words:
        problems.add((*path, "live"), f"`live` must be true, not {said(words['live'])}; otherwise remove it")
        return None
    verb = _verb(words, path, problems)
    if verb is None:
        return None
    before = len(problems.found)
    at = moments.parse("0s", times=True) if "when" in words and "at" not in words else None
    wait = _wait(words, path, problems)
    if at is not None:
        pass
    elif "at" not in words:
        if not any(did_you_mean(str(k), ["at"]) or str(k).startswith("at:") for k in words):
            problems.add(path, f"`at` is missing in `{verb}`; write at: 10s, or at: steady + 5s")
    else:
        at = problems.check((*path, "at"), lambda: keyed("at", lambda: moments.parse(words["at"], times=True)))
    name = words.get("name")
    if isinstance(name, str) and name.rstrip(" 0123456789") == f"--{verb}":  # an option's entry, saved in a file
        name = moments.ByOption(name)
    if "name" in words and not isinstance(name, moments.ByOption):
        problems.check((*path, "name"), lambda: keyed("name", lambda: check_name(name)))
    repeat = read_repeat(words, path, problems)
    rest = {key: value for key, value in words.items() if key not in ("at", "name", "when", "wait", *REPEATS)}
    _unknown_keys(verb, words, path, problems)
    if len(problems.found) > before:
        rest = {k: v for k, v in rest.items() if k in _entry_keys(verb) or VERBS[verb] is Update}
    what = problems.model(VERBS[verb], rest, path, f"`{verb}`")
    if len(problems.found) > before or what is None or at is None:
        return None
    return Draft(index, verb, 0, "", name, at, what, words.get("when"), wait, repeat)


def _wait(words: Mapping[Any, Any], path: tuple[Any, ...], problems: Problems) -> tuple[Micros, Micros]:
    """`wait:` TIMES after the condition of `when` came true."""
    if "wait" not in words:
        return (0, 0)
    if "when" not in words:
        text = "`wait` requires `when`; to wait after another entry, write at: crash + 1s"
        problems.add((*path, "wait"), text)
        return (0, 0)
    found = problems.check((*path, "wait"), partial(keyed, "wait", partial(parse_times, words["wait"])))
    return found or (0, 0)


def _entry_keys(verb: str) -> list[str]:
    settings = [field.alias or name for name, field in VERBS[verb].model_fields.items() if name != verb]
    return ["at", "when", "wait", verb, *settings, "name", *REPEATS]


def _unknown_keys(verb: str, words: Mapping[Any, Any], path: tuple[Any, ...], problems: Problems) -> None:
    """Told here and not by the model, which does not see `at` and `name`."""
    known = _entry_keys(verb)
    for key in words:
        if key in known or (VERBS[verb] is Update and key not in KEYS_NOT_YET and _compose_like(key, words[key])):
            continue
        text = unknown_key(key, words, known, f"`{verb}`")
        if text:
            problems.add((*path, key), text)


def _compose_like(key: Any, value: Any) -> bool:
    """May it be a Compose key of an `update`? Slips of ours are found all the same."""
    return isinstance(key, str) and ":" not in key and value is not None


def _verb(words: Mapping[Any, Any], path: tuple[Any, ...], problems: Problems) -> str | None:
    verbs = [key for key in words if key in VERBS]
    if "update" in verbs:  # no verb takes a mapping: `deploy: {…}` is Compose's key
        verbs = [verb for verb in verbs if not isinstance(words[verb], Mapping)]
    if len(verbs) == 1:
        return str(verbs[0])
    if len(verbs) > 1:
        said_ = " and ".join(f"`{v}`" for v in verbs)
        problems.add((*path, verbs[1]), f"{said_} in one entry; an entry can have only one verb, so split it in two")
        return None
    for key in words:
        glued = str(key).split(":")[0]
        if glued != key and (glued in VERBS or glued == "at"):
            text = f"unknown key `{key}` in {_glued_where(words, glued)}; a space is missing after the colon"
            problems.add((*path, key), text)
            return None
    known = ("at", "when", "wait", "name", "for", "via")
    settings = {key for verb in VERBS for key in _entry_keys(verb)}
    others = [key for key in words if key not in known]
    suspects = [key for key in others if key not in settings] or others
    for key in suspects:
        if close := did_you_mean(str(key), VERBS):
            problems.add((*path, key), f"unknown verb `{key}`; did you mean `{close}`?")
            return None
    strange = next(iter(suspects), None)
    if strange is not None:
        problems.add((*path, strange), f"unknown verb `{strange}`; choose from {', '.join(VERBS)}")
    else:
        problems.add(path, f"an entry needs a verb; write one of {', '.join(VERBS)}")
    return None


def _glued_where(words: Mapping[Any, Any], glued: str) -> str:
    return f"`{glued}`" if glued in VERBS else "an entry"


def entries(
    found: list[Draft],
    known: Known,
    duration: Micros | None,
    problems: Problems,
    stack: Any,
    ready: bool,
    deploys: Mapping[str, Any],
) -> list[Entry]:
    """Read the selectors; a problem in one leaves its entry in, for anchors may name it."""
    _newcomers(found, known, problems)
    found = in_turns(found, known, problems)
    known.entries = Moments(found, duration)
    built = []
    for draft in found:
        path = ("timeline", draft.index)
        aims: dict[str, Any] = {}
        via = None
        if ready:
            for key, kind in draft.what.aims.items():
                value = getattr(draft.what, key)
                if isinstance(draft.what, Deploy):
                    aims[key] = deploys[draft.label].name if draft.label in deploys else ""
                elif value is not None or key == draft.verb:
                    aims[key] = problems.check((*path, key), _reader(kind, key, value, known))
            if getattr(draft.what, "via", None) is not None:
                asked = partial(selectors.manager, draft.what.via, known, draft.what.refused is not None)
                via = problems.check((*path, "via"), partial(keyed, "via", asked))
            awaits_event = isinstance(draft.when, Mapping) and "event" in draft.when
            for key, aim in aims.items() if not awaits_event else ():
                if TargetOf(NODE_OF_EVENT) in flat(aim):
                    text = f"`{NODE_OF_EVENT}` needs an event; add when: {{event: TaskPlaced}} to this entry"
                    problems.add((*path, key), text)
            if isinstance(draft.what, Request) and aims.get("request"):
                specs = [spec for one in stacks(stack, deploys) for spec in one.services]
                unfit = draft.what.unfit(specs, aims["request"], aims.get("from_"))
                if unfit:
                    problems.add((*path, "request"), f"`request`: {unfit}")
            if isinstance(draft.what, Update) and aims.get("update"):
                _check_patch(draft.what, aims["update"], stacks(stack, deploys), path, problems)
        built.append(
            Entry(
                draft.index,
                problems.line(path),
                draft.verb,
                draft.ordinal,
                draft.label,
                draft.name,
                draft.at,
                draft.what,
                aims,
                via,
                condition(draft.when, known, (*path, "when"), problems) if ready and draft.when is not None else None,
                draft.wait,
                repeats=draft.repeats,
            )
        )
    _created_once(built, stack, problems)
    return built


def _newcomers(found: list[Draft], known: Known, problems: Problems) -> None:
    """Hosts that join later may be named as those of `cluster` are; there is only one of each name."""
    for draft in found:
        if not isinstance(draft.what, Join):
            continue
        path = ("timeline", draft.index, "join")
        if _several(draft.what.join):
            continue  # hosts of the cluster
        name = problems.check(path, partial(keyed, "join", partial(check_host, draft.what.join)))
        if name is None:
            continue
        if name in known.names and (known.bare or any(_may_forget(d.what) for d in found)):
            continue  # whether it was that host, and in time, the run tells
        if name in known.names:
            text = f"`join`: the cluster already has a node `{name}`; choose another name for the new node"
            problems.add(path, text)
        elif draft.what.role == "manager":
            known.managers = [*known.managers, name]
        else:
            known.workers = [*known.workers, name]


def _several(words: Any) -> bool:
    """A list, a range or a group, and not the name of one host?"""
    return not isinstance(words, str) or ".." in words or words in GROUPS


def _joining(words: Any, known: Known) -> selectors.Names:
    """Who joins: a host that may be new, or several that the cluster has."""
    if not _several(words):
        return selectors.Names((str(words),))
    return selectors.Names(tuple(selectors.candidates(selectors.nodes(words, known))))


def _may_forget(what: Any) -> bool:
    """May it leave a host that knows of no swarm?"""
    if isinstance(what, Join):
        return what.refused is not None
    return isinstance(what, Leave) or (isinstance(what, Wipe) and what.what == "swarm")


def _reader(kind: str, key: str, value: Any, known: Known) -> Callable[[], Any]:
    def read() -> Any:
        if kind == "service":
            return known.service(value)
        if kind == "stack":
            return known_stack(value, known.stacks)
        if kind in ("cluster", "network", "volume"):
            return str(value)
        if kind == "image":
            return known.image(value)
        if kind == "host":
            return _joining(value, known)
        return selectors.nodes(value, known) if kind == "nodes" else selectors.tasks(value, known)

    return lambda: keyed(key.rstrip("_"), read)


def _check_patch(update: Update, service: str, stacks: list[Any], path: tuple[Any, ...], problems: Problems) -> None:
    """An update's Compose keys are read when the file is, so that no mistake waits for its moment.

    They must fit one of the stacks that the service may have been deployed from by then.
    """
    if not update.patch:
        if not update.force:
            problems.add(
                path, "`update` changes nothing; write a Compose key such as image: nginx:1.28, or force: true"
            )
        return
    wrong: list[str] = []
    for stack in stacks:
        if not any(spec.name == service for spec in stack.services):
            continue
        try:
            stack.update(service, update.patch)
            return
        except ScenarioError as error:
            wrong = wrong or [problem.text for problem in error.problems]
        except ValueError as error:
            wrong = wrong or [str(error)]
    for text in wrong:
        problems.add(path, text)


def _created_once(built: list[Entry], stack: Any, problems: Problems) -> None:
    seen: dict[str, Entry] = {}
    for entry in built:
        service = entry.aims.get("create")
        if service is None:
            continue
        path = ("timeline", entry.index, "create")
        if service in seen:
            text = (
                f"`create`: {service} is already created by `{seen[service].label}`; a service can be created only once"
            )
            problems.add(path, text)
        elif not any(spec.name == service for spec in stack.services):
            problems.add(
                path,
                (
                    f"`create`: {service} is already created by a `deploy`; define it under services:, or "
                    "remove this entry"
                ),
            )
        seen[service] = entry


def check_anchors(built: list[Entry], timeline: Moments, problems: Problems) -> None:
    told: set[frozenset[str]] = set()
    for entry in built:
        path = ("timeline", entry.index, "at")
        circle = timeline.circle(entry)
        if circle:
            members = frozenset(re.findall(r"[\w-]+(?: \d+)?(?= waits)", circle))
            if members not in told:
                problems.add(path, f"`at`: {circle}")
            told.add(members)
            continue
        problems.check(path, partial(keyed, "at", partial(timeline.check, entry.at)))
        for part in (part for aim in entry.aims.values() for part in selectors.flat(aim)):
            if isinstance(part, selectors.TargetOf) and part.entry == entry.label:
                problems.add(path, f"`{part.entry}.target` is used by `{part.entry}` itself; refer to another entry")
