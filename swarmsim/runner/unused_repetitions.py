"""Finds where the bare name of a repeated entry means only its first repetition (docs/scenarios.md#repeated-entries).

The name follows the repetitions only in an expectation's `after`, in a `.target` beside such an `after`, and within a
runbook. Any other `.target` *missed* if later repetitions hit further nodes, unless the file names those repetitions
for the same purpose: in entries with the same verb, or in expectations about the same property.

Such a use makes the run UNKNOWN, and so does a time, except for `from`, which covers the later repetitions too. The
other uses only warn.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, NamedTuple

from swarmsim.analysis.checks.warnings import EXPECTATION, ONLY_FIRST, REPEATED, Unused
from swarmsim.scenario.language.selectors import SelectorList, TargetOf, flatten
from swarmsim.scenario.language.time_refs import TimeRef
from swarmsim.text import join_and
from .targets import Targets

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario

MAX_NAMES = 4


class _Reference(NamedTuple):
    key: str
    text: str  # NAME, NAME.end or NAME.target
    line: int
    purpose: tuple[str, ...]


def unused_repetitions(scenario: Scenario, targets: Targets) -> Iterator[Unused]:
    """Yield each use of a bare name. Those that left out nodes come first."""
    if not any(entry.repeats for entry in scenario.timeline):
        return
    references = dict.fromkeys(_references(scenario))
    named = {(reference.text, reference.purpose) for reference in references}
    missed, later = [], []
    for key, text, line, purpose in references:
        name, dot, suffix = text.partition(".")
        labels = scenario.anchors.repetitions(name)
        if not labels:
            continue
        advice = f"write `{name}-1{dot}{suffix}` for the first; for all, use `for_each` with `do`, "
        advice += f"or `after: {name}` in an expectation"
        covered = {node for label in labels if (f"{label}.target", purpose) in named for node in targets.get(label, ())}
        left_out = dict.fromkeys(node for label in labels for node in targets.get(label, ()) if node not in covered)
        if suffix == "target" and left_out:
            reason = f"leaves out {join_and(list(left_out), MAX_NAMES)}; {advice}"
            e = next((e for e in scenario.expect if e.line == line and purpose == (e.subject, e.property)), None)
            if e is not None:
                missed.append(Unused(EXPECTATION, e.text, f"`{text}` is only the first, and {reason}", line))
            else:
                missed.append(Unused(ONLY_FIRST, f"{key}: {text}", f"it {reason}", line))
            continue
        has_others = all((f"{label}{dot}{suffix}", purpose) in named for label in labels[1:])
        kind = REPEATED if has_others or suffix == "target" or key == "from" else ONLY_FIRST
        later.append(Unused(kind, f"{key}: {text}", f"the last is `{labels[-1]}`; {advice}", line))
    yield from (*missed, *later)


def _references(scenario: Scenario) -> Iterator[_Reference]:
    """Yield the references to entries, except for those that follow the repetitions."""
    for entry in scenario.timeline:
        in_when = SelectorList((getattr(entry.when, "target", None), getattr(entry.when, "nodes", None)))
        for key, text in _written({"at": entry.at, "when": in_when, **entry.targets}, entry.index, scenario):
            yield _Reference(key, text, entry.line, (entry.verb, key))
    for e in scenario.expect:
        follows_steps = e.batches and e.batches[0].entry not in scenario.anchors.runbooks
        followed = scenario.anchors.find(str(e.batches[0].anchor)).index if follows_steps else None
        values = {"from": e.from_, "until": e.until, e.subject: e.target, "nodes": e.nodes}
        for key, text in _written(values, followed, scenario):
            yield _Reference(key, text, e.line, (e.subject, e.property))


def _written(values: dict[str, Any], except_index: int | None, scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yield each anchor and `.target` with its key, unless it refers to the entry at `except_index` of the file."""
    find = scenario.anchors.find
    for key, value in values.items():
        for part in flatten(value):
            if isinstance(part, TimeRef) and part.entry and find(part.entry).index != except_index:
                yield key, str(part.anchor)
            elif isinstance(part, TargetOf) and part.written and find(part.entry).index != except_index:
                yield key, f"{part.written}.target"
