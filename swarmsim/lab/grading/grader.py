"""Grades a class. The stages of all submissions form one queue, so that no processor waits for a slow submission."""

import math
import signal
from collections import deque
from collections.abc import Callable, Generator, Mapping, Sequence
from multiprocessing.connection import wait
from typing import NamedTuple

from swarmsim.runner.batch.processes import MAX_PROCESSES_ON_WINDOWS, available_processors
from swarmsim.signals import TERMINATION_SIGNALS, postponing
from ..check import StageJob, StageResult
from .entries import Entry
from .process import MAX_FINDINGS, StageError, StageProcess
from .syntax import Finding, parse, uses_of_internals

_INTERRUPTIONS = (signal.SIGINT, *TERMINATION_SIGNALS)


class Grade(NamedTuple):
    entry: Entry
    results: list[StageResult]
    notes: list[str]  # for the teacher: which file was graded, and what looks like a cheat


def grade_entries(
    lab: str,
    entries: Sequence[Entry],
    seeds_by_stage: Mapping[str, Sequence[int]],
    explain: bool,
    jobs: int | None,
    on_progress: Callable[[int, int], None],
) -> Generator[Grade]:
    """Yield the grades in the order of the entries. Closing the generator ends its processes."""
    jobs_by_name = {
        entry.name: [
            StageJob(lab, entry.file, stage, seeds, explain, with_schedules=True)
            for stage, seeds in seeds_by_stage.items()
        ]
        for entry in entries
    }
    waiting = deque((entry, job) for entry in entries if not entry.problem for job in jobs_by_name[entry.name])
    total, processors = len(waiting), available_processors()
    width = min(jobs or processors, total, MAX_PROCESSES_ON_WINDOWS)
    running: dict[StageProcess, Entry] = {}
    finished: dict[str, dict[str, tuple[StageResult, list[Finding]]]] = {entry.name: {} for entry in entries}

    def advance() -> None:
        with postponing(_INTERRUPTIONS):  # or a process could be started and never ended
            while waiting and len(running) < width:
                entry, job = waiting.popleft()
                running[StageProcess(job, entry.source, math.ceil(width / processors))] = entry
        wait([process.sentinel for process in running], timeout=0.5)
        with postponing(_INTERRUPTIONS):
            for process in [process for process in running if process.is_over()]:
                finished[running.pop(process).name][process.job.stage] = process.finish()
        on_progress(total - len(waiting) - len(running), total)

    try:
        for entry in entries:
            stage_jobs, outcomes = jobs_by_name[entry.name], finished[entry.name]
            if entry.problem:
                yield Grade(entry, [StageError.of_job(job, entry.problem) for job in stage_jobs], entry.notes)
                continue
            while len(outcomes) < len(stage_jobs):
                advance()
            yield _grade(entry, stage_jobs, [outcomes[job.stage] for job in stage_jobs])
    finally:
        with postponing(_INTERRUPTIONS):
            for process in running:
                process.finish()


def _grade(entry: Entry, jobs: list[StageJob], outcomes: list[tuple[StageResult, list[Finding]]]) -> Grade:
    results = [result for result, _ in outcomes]
    findings = [finding for _, stage_findings in outcomes for finding in stage_findings]
    findings += uses_of_internals(parse(entry.source), jobs[0].lab)
    findings.sort(key=lambda finding: (not finding.voids_result, finding.line or math.inf))
    places: dict[str, str] = {}  # each action is described once, at its first line
    for action, line, _ in findings:
        places.setdefault(action, f"{entry.file}:{line}" if line else entry.file)
    if findings and findings[0].voids_result:
        reason = f"Your code changes the checker at {places[findings[0].action]}, so its results do not count"
        results = [StageError.of_job(job, reason) for job in jobs]
    notes = [f"suspicious: {place} {action}" for action, place in places.items()]
    return Grade(entry, results, [*entry.notes, *notes[:MAX_FINDINGS]])
