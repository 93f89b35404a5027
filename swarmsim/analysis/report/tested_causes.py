"""Describes the tested cause of a failure: sentences, each with the timeline entries that it refers to.

Without `--all`, the report has one line, and only if the cause picks some entries out of several, or if the file fails
without any entry. It leaves out a removal after which the file needs another edit or fails another verdict, and a
failure that only one seed has.
"""

from collections.abc import Iterator, Sequence
from math import ceil
from typing import Any, NamedTuple

from swarmsim.api.grouping import group_by
from swarmsim.api.values import format_duration
from swarmsim.blocks import WIDTH, Excerpt, paragraph, quoted_lines
from swarmsim.machine import SECOND
from swarmsim.scenario.files.writer import as_flow
from swarmsim.scenario.run_spec import repeat_command
from swarmsim.text import count_of, format_seconds, join_and, shell_quote
from ..checks.cause import Cause, Removal, WrittenEntry
from ..checks.expectations.cause_texts import describe_entry
from ..checks.result import RunResult
from ..checks.verdict import STRICT

MAX_REMOVALS = 4
#: The keys of a step that are quoted, besides its verb. Others may contain a secret.
_QUOTED_KEYS = ("name", "at", "when", "wait", "every", "times", "for_each", "image", "replicas", "as", "via")


class Statement(NamedTuple):
    text: str
    entries: tuple[Excerpt, ...] = ()
    command: str = ""


def statement_lines(statements: Sequence[Statement], margin: str, width: int = WIDTH) -> list[str]:
    lines = []
    for text, entries, command in statements:
        lines += [*paragraph(text, f"{margin}   ", f"{margin}   ", width), *quoted_lines(entries, margin)]
        lines += [f"{margin}   {command}"] if command else []
    return lines


def describe_cause(result: RunResult, name: str, cause: Cause, offers_why: bool = True) -> tuple[Statement, ...]:
    """Return what the repetitions of the run say about the verdict with this name."""
    if cause.removals is None:
        return (_not_tested(result, name, cause, offers_why),)
    statements = list(map(Statement, _passing_seed(cause)))
    start = f"Cause (tested with {count_of(len(cause.seeds), 'seed')}): "
    answers = [(f"Alternatively, {text}" if n else start + text, own) for n, (text, own) in enumerate(_answers(cause))]
    for removal in cause.lucky[:MAX_REMOVALS]:
        answers.append(
            (f"By luck, with this seed only, it passes without this entry{_remarks(removal)}:", removal.entries)
        )
    if cause.undecided and not cause.removals:
        answers.append((f"Without {_any_of(cause.undecided)}, the run cannot decide it:", cause.undecided))
    for text, entries in answers:
        statements.append(Statement(text, tuple(_quote(result.scenario, entry) for entry in entries)))
    return tuple(statements)


def summarize_cause(result: RunResult, cause: Cause) -> list[str]:
    """Return the same for a report without `--all`, which has a sentence only where it tells something."""
    sentences = _passing_seed(cause)
    entries = {entry.index for entry in result.scenario.timeline if not entry.names_moment}
    if cause.removals is None or (sentences and len(cause.seeds) == 1):
        return sentences
    if not (cause.removals or cause.premises or cause.lucky or cause.undecided) and entries:
        return [*sentences, "It fails without any timeline entry too."]
    plain = [r.entries for r in cause.removals if r == Removal(r.entries, caveat=r.caveat)]
    if 0 < len({entry for removal in plain for entry in removal}) < len(entries):
        alternatives = (join_and([_locate(result, entry) for entry in removal], 5) for removal in plain[:MAX_REMOVALS])
        sentences.append(f"It passes without {', or without '.join(alternatives)}.")
    return sentences


def _passing_seed(cause: Cause) -> list[str]:
    if cause.passing_seed is None:
        return []
    reason = f"where {join_and(cause.other_choices)}" if cause.other_choices else "so the failure depends on timing"
    rest = f" The file does not, because of {_names(cause.not_passed)}." if cause.not_passed else ""
    return [f"{'This verdict' if rest else 'It'} passes with seed {cause.passing_seed}, {reason}.{rest}"]


def _locate(result: RunResult, written: WrittenEntry) -> str:
    """Return a text such as `line 9 (disk w1: full)`."""
    action = next((action for action in result.history.entries.actions if action.label == written.name), None)
    text = written.name if action is None else describe_entry(action).split("`")[1]
    return f"line {written.line} ({text})" if written.line else f"`{text}`"


def _not_tested(result: RunResult, name: str, cause: Cause, offers_why: bool) -> Statement:
    if cause.error:
        return Statement(f"Cause: not tested, because a repetition of the run raised an error: {cause.error}")
    text = "Cause: not tested, because the repetitions take too long"
    again = repeat_command(result.scenario, result.seed)
    needs_strict_option = name == STRICT and not result.scenario.strict  # which `why` does not have
    if not offers_why or needs_strict_option or not again.startswith("swarmsim run "):
        return Statement(f"{text}.")
    command = f"swarmsim why {again.removeprefix('swarmsim run ')} {shell_quote(name)}"
    return Statement(f"{text}. This command tries for longer:", command=command)


def _answers(cause: Cause) -> Iterator[tuple[str, Sequence[WrittenEntry]]]:
    """Yield the alternatives. Single entries with the same remarks share a sentence."""
    if not cause.removals:
        others = "other" if cause.premises else "timeline"
        text = f"removing {others} entries does not make it pass."
        if cause.lucky or cause.undecided:
            text = "none was found."
        elif not cause.has_tried_all_sets:
            text = f"removing one of the {others} entries, or all of them, does not make it pass."
        those = "this entry, so it stays" if len(cause.premises) == 1 else "these entries, so they stay"
        yield f"{text} The expectation is about {those}:" if cause.premises else text, cause.premises
    alike = group_by(cause.removals or (), lambda r: (_remarks(r), r.entries if len(r.entries) > 1 else ()))
    for (remarks, together), removals in list(alike.items())[:MAX_REMOVALS]:
        entries = together or [removal.entries[0] for removal in removals]
        yield (
            f"it passes without {'all of these entries together' if together else _any_of(entries)}{remarks}:",
            entries,
        )
    if len(alike) > MAX_REMOVALS:
        yield "`run --json` lists more removals.", ()


def _any_of(entries: Sequence[WrittenEntry]) -> str:
    return "this entry" if len(entries) == 1 else "any one of these entries"


def _remarks(removal: Removal) -> str:
    conditions, limits = [], []
    if removal.repairs:
        conditions.append(f"{_names(removal.repairs)} removed too")
    if removal.expectations:
        conditions.append(
            f"the expectation {_names(removal.expectations)} removed too, which would not load without it"
        )
    conditions += (f"`{name}` kept at {format_seconds(at)}" for name, at in removal.kept_times)
    if removal.duration is not None:
        conditions.append(f"`duration: {format_duration(ceil(removal.duration / SECOND) * SECOND)}` to decide it")
    if removal.error:
        limits.append(f"the file would not load ({removal.error.splitlines()[0]})")
    if removal.caveat:
        limits.append(f"it has the caveat that {removal.caveat}")
    if removal.new_failures:
        limits.append(f"then {_names(removal.new_failures)} would fail")
    if removal.not_passed:
        limits.append(f"{_names(removal.not_passed)} would not pass")
    if removal.fails_with:
        limits.append(f"it still fails with seed {join_and(list(map(str, removal.fails_with)))}")
    text = f", with {join_and(conditions, 5)}" if conditions else ""
    return f"{text}, but {join_and(limits, 5)}" if limits else text


def _names(names: Sequence[str]) -> str:
    return join_and([f"`{name}`" for name in names])


def _quote(scenario: Any, written: WrittenEntry) -> Excerpt:
    """Quote a fault in full, and of a step or a runbook only the keys that cannot contain a secret."""
    entry = next(entry for entry in scenario.timeline if entry.index == written.position)
    keys = scenario.data["timeline"][written.position]
    is_harmless = entry.is_fault and entry.step is None
    shown = {key: value for key, value in keys.items() if is_harmless or key in (entry.verb, *_QUOTED_KEYS)}
    text = as_flow(shown) if len(shown) == len(keys) else as_flow(shown).removesuffix("}") + ", …}"
    return Excerpt(scenario.file, written.line, f"- {text}")
