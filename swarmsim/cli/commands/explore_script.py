"""`swarmsim explore FILE -- COMMAND`: the report of a search for faults that mislead a command (docs/scripts.md)."""

import sys
from collections import Counter
from pathlib import Path
from typing import Any, NamedTuple

from swarmsim.analysis.checks.outcome import OutcomeTally
from swarmsim.api.grouping import group_pairs
from swarmsim.runner.batch.record import NamedRecord, exit_code
from swarmsim.scenario.files.hidden_values import with_placeholders
from swarmsim.scenario.files.writer import as_file, as_flow, relocate_paths, with_recorded_command
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.saved_failures import without_variables
from swarmsim.text import count_of
from swarmsim.tools.explore.script_search import REPEATS, Case, CaseResult, ScriptSearch, evidence_of, violations_of
from swarmsim.tools.explore.situations import SituationCounts
from swarmsim.tools.scripts.command_verdict import HANG_VIOLATION
from swarmsim.tools.scripts.records import CommandRun
from swarmsim.tools.scripts.runs import NOT_REPEATED, CommandRunner, SearchEnded
from .output import echo, safe_file_name, write_numbered
from .progress import progress_bar

#: The most differences, and the most other write faults, that are listed for one failure.
MAX_LISTED = 8


class ScriptSummary(NamedTuple):
    results: list[CaseResult]
    write_faults: int  # how many there are, whether or not they were tried
    situations: list[str]  # their names

    @property
    def tried(self) -> int:
        return sum(bool(result.case.write_fault and result.hit) for result in self.results)

    @property
    def excused(self) -> int:
        return sum(result.was_excused for result in self.results)

    @property
    def exit_code(self) -> int:
        return exit_code(result.record for result in self.results)

    @property
    def verdict(self) -> str:
        states = Counter(result.record.state for result in self.results)
        scenarios, unknown = count_of(len(self.results), "generated scenario"), states["UNKNOWN"]
        if failed := len(self.results) - states["PASS"] - unknown:
            text = f"FAIL: {failed} of {scenarios} failed" + (f", and {unknown} could not be judged" if unknown else "")
        elif unknown:
            text = f"UNKNOWN: {unknown} of {scenarios} could not be judged"
        else:
            text = f"PASS: no violation in {scenarios}"
        if self.excused:
            text += f" · an expectation excused in {count_of(self.excused, 'run')}"
        text += f" · {count_of(len(self.situations), 'situation')}" if self.situations else ""
        return text + (f" · {self.tried} of {self.write_faults} faults on writes tried" if self.write_faults else "")

    def test_cases(self, again: str) -> list[NamedRecord]:
        """Return a JUnit case for each run. `again` is the command that repeats the search."""
        cases = []
        for result in self.results:
            fault = f", {result.case.write_fault}" if result.case.write_fault else ""
            fault += f", {result.case.situation.name}" if result.case.situation else ""
            cases.append(NamedRecord.like(result.record, f"seed {result.case.seed}{fault}", again))
        return cases

    def to_json(self) -> dict[str, Any]:
        tally = OutcomeTally()
        for result in self.results:
            tally.add(result.record.judgement, result.record.seed)
        failed = [result for result in self.results if result.record.state != "PASS"]
        failures = [{**r.record.to_json(), "write_fault": r.case.write_fault, "when": r.hit or None} for r in failed]
        common = {**tally.to_json(), "situations": SituationCounts().to_json(), "unused": [], "failures": failures}
        return {**common, "write_faults": {"total": self.write_faults, "tried": self.tried}, "excused": self.excused}


def explore_script(
    base: Scenario,
    command: tuple[str, ...],
    seeds: list[int],
    jobs: int | None,
    limit: float | None,
    first: bool,
    out: str,
    quiet: bool,
) -> ScriptSummary:
    """Run the search, and print each way in which the command fails."""
    search = ScriptSearch(CommandRunner(command), base.data, base.file)
    run = search.first_run(base, seeds[0])
    results: list[CaseResult] = []
    if search.random_faults is None:
        echo("the command does not pass without any generated fault, so no others are tried")
        results.append(CaseResult.of(Case(seeds[0], situation=search.change), base.file, run, is_first=True))
    else:
        _introduce(search, run, quiet)
    if not quiet:
        for note in run.notes:
            echo(note)
    if not results:
        cases = search.cases(seeds)
        causes: set[str] = set()
        with progress_bar() as progress:
            for result in search.results(cases, jobs, limit):
                results.append(result)
                progress(len(results), len(cases))
                if result.record.state == "PASS":
                    continue
                if result.record.cause not in causes and not quiet:
                    causes.add(result.record.cause)
                    _announce(result)
                if first:
                    break
    if not quiet:
        _report_notes(results, known=run.notes)
        if search.write_faults:
            echo("not tried: killing the command between its writes; `swarmsim test --crash-points` does that")
    _report_failures(search, results, out)
    return ScriptSummary(
        results, len(search.write_faults), [r.case.situation.name for r in results if r.case.situation]
    )


def _introduce(search: ScriptSearch, run: CommandRun, quiet: bool) -> None:
    base = run.result.scenario
    if not quiet:
        echo(f"without generated faults, {'' if base.has_controller else 'the command '}{run.verdict.seen}")
        if search.change:
            echo(f"to give it something to do, {search.change.sentence} in every run")
    if search.runner.goal is not None and search.runner.goal.state is None:
        echo("warning: no successful deployment was seen, so only the report of this failure is tested")
    if base.budget.only:
        echo("warning: no situations and no faults on single writes are tried, because the file has `budget.only`")


def _announce(result: CaseResult) -> None:
    """Print a new kind of failure at once, because the rest of the search and the minimizing can take minutes."""
    case = f"when {result.hit}, the run" if result.hit else f"seed {result.case.seed}"
    verdict = "cannot be judged" if result.record.state == "UNKNOWN" else "fails"
    echo(f"{case} {verdict}: {result.record.judgement.findings[0].text}")
    sys.stdout.flush()


def _report_notes(results: list[CaseResult], known: list[str]) -> None:
    results_by_note = group_pairs((note, result) for result in results for note in result.notes)
    for note, (first, *others) in results_by_note.items():
        if note not in known:
            example = f"when {first.hit}" if first.hit else f"with seed {first.case.seed}"
            echo(f"{note}\n  in {count_of(len(others) + 1, 'run')}, first {example}")


def _report_failures(search: ScriptSearch, results: list[CaseResult], out: str) -> None:
    causes = group_pairs((result.record.cause, result) for result in results if result.record.state != "PASS")
    has_ended = any(result.ends_search for result in results)
    for failures in sorted(causes.values(), key=lambda group: (group[-1].ends_search, -len(group))):
        try:
            _report(search, failures, out, may_repeat=not has_ended)
        except SearchEnded as ended:
            echo(f"while a failure was repeated, the command {ended}")
            has_ended = True
            _report(search, failures, out, may_repeat=False)
    if has_ended:
        echo(NOT_REPEATED)


def _report(search: ScriptSearch, failures: list[CaseResult], out: str, may_repeat: bool) -> None:
    """Report one way in which the command fails: the fewest faults that show it, its output, and how to repeat it."""
    scenarios = [(search.scenario_for(failure.case), failure) for failure in failures]
    data, example = min(
        scenarios, key=lambda pair: (not pair[1].ends_search, not pair[1].hit, len(pair[0].get("timeline") or ()))
    )
    record, last_lines, evidence, remarks = example.record, example.last_lines, example.evidence, []
    texts = [finding.text for finding in record.judgement.findings]
    is_slow = record.cause == HANG_VIOLATION and example.hit  # and it has no faults to minimize
    if may_repeat and record.state == "FAIL" and not is_slow:  # repeating a run whose process died would kill this one
        data, failed, is_deterministic = search.confirm(data, record.cause, has_random_faults=not example.hit)
        if failed:
            texts, last_lines = [problem.text for problem in violations_of(failed[0])], failed[0].last_lines
            evidence = evidence_of(failed[0])
        if not (failed and is_deterministic):
            rate = f"{len(failed)} of {REPEATS} repetitions failed in this way"
            remarks.append(f"the command is not deterministic: its requests differ from run to run; {rate}")
    data = with_placeholders(without_variables(data, search.file))
    others = [f"also when {failure.hit}" for failure in failures if failure.hit and failure is not example]
    details = [
        *_limited([f"also: {text}" for text in texts[1:]]),
        *([f"when {example.hit}"] if example.hit else []),
        *(f"with {as_flow(entry)}" for entry in data.get("timeline") or () if not example.case.situation),
        *evidence,
        *last_lines,
        *remarks,
        *_limited(others),
        f"again: {_save(search, data, texts[0], out)}",
    ]
    echo(f"{count_of(len(failures), 'time')}: {texts[0]}")
    for line in details:
        echo(f"  {line}")


def _limited(lines: list[str]) -> list[str]:
    return lines if len(lines) <= MAX_LISTED else [*lines[: MAX_LISTED - 1], f"and {len(lines) - MAX_LISTED + 1} more"]


def _save(search: ScriptSearch, data: dict[str, Any], finding: str, out: str) -> str:
    """Save the scenario of a failure, and return the command that runs it."""
    name = (data.get("command") or {}).get("situation") or data["seed"]
    path, command = str(Path(out) / f"explore-{safe_file_name(str(name))}.yaml"), search.runner.command
    comments = ["Question: does the command do no harm, and tell the truth?", f"Found:    {finding}"]
    data = relocate_paths(with_recorded_command(data, command), search.file, path)
    return RunSpec(write_numbered(path, as_file(data, comments)), script=command).command()
