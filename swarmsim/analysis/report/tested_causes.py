"""Describes the tested cause of a failure: sentences, each with the timeline entries that it refers to."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from swarmsim.blocks import WIDTH, Excerpt, paragraph, quoted_lines
from swarmsim.scenario.files.writer import as_flow
from swarmsim.scenario.run_spec import repeat_command
from swarmsim.text import count_of, format_seconds, join_and, shell_quote
from ..checks.cause import Cause, Removal, WrittenEntry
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
    statements = []
    start = f"Cause (tested with {count_of(len(cause.seeds), 'seed')}): "
    if cause.passing_seed is not None:
        reason = f"where {join_and(cause.other_choices)}" if cause.other_choices else "so the failure depends on timing"
        statements.append(Statement(f"It passes with seed {cause.passing_seed}, {reason}."))
    for text, entries in _answers(cause):
        statements.append(Statement(start + text, tuple(_quote(result.scenario, entry) for entry in entries)))
        start = "Alternatively, "
    return tuple(statements)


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
    removals = cause.removals or ()
    if not removals and cause.premises:
        those = "this entry, so it stays" if len(cause.premises) == 1 else "these entries, so they stay"
        yield f"removing other entries does not help. The expectation is about {those}:", cause.premises
    elif not removals:
        yield "removing timeline entries does not make it pass.", ()
    plain = [removal for removal in removals if len(removal.entries) == 1 and not _remarks(removal)]
    if len(plain) > 1:
        yield "it passes without any one of these entries:", [removal.entries[0] for removal in plain]
        removals = tuple(removal for removal in removals if removal not in plain)
    for removal in removals[:MAX_REMOVALS]:
        those = "this entry" if len(removal.entries) == 1 else "all of these entries together"
        yield f"it passes without {those}{_remarks(removal)}:", removal.entries
    if len(removals) > MAX_REMOVALS:
        yield f"`run --json` lists {count_of(len(removals) - MAX_REMOVALS, 'more removal')}.", ()


def _remarks(removal: Removal) -> str:
    remarks = []
    if removal.repairs:
        remarks.append(f"with {_names(removal.repairs)} removed too")
    if removal.kept_times:
        remarks.append(
            "with " + join_and([f"`{name}` kept at {format_seconds(at)}" for name, at in removal.kept_times])
        )
    if removal.caveat:
        remarks.append(f"but with the caveat that {removal.caveat}")
    if removal.new_failures:
        remarks.append(f"but then {_names(removal.new_failures)} would fail")
    return "".join(f", {remark}" for remark in remarks)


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
