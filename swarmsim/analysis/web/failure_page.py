"""Builds the HTML report for a run of a programming lab."""

from collections.abc import Sequence

from swarmsim.api.values import Micros
from swarmsim.trace.events import RunEnded
from swarmsim.trace.recorder import Trace
from ..checks.verdict import FAIL, PASS, Broken, Verdict
from ..history import History
from ..report.saved import SavedResult
from .data import Json, run_data
from .html import Page, render_report

#: The sentences that replace those of `report.sentences`, by kind of event.
_SWARM_SENTENCES = {"StepSent": "a command arrives: {verb} {target}[ ({detail})]"}
_RAFT_SENTENCES = {
    "StepSent": "{detail} sends {target} to all servers",
    "StepAnswered": "{target}",
    "SwarmReady": "the servers start",
    "SteadyReached": "all servers are running",
    "HostCrashed": "{node} crashes",
}


def with_lab_sentences(data: Json) -> Json:
    """Change the viewer's data so that it describes events in the words of the handouts, and return it."""
    sentences = _RAFT_SENTENCES if data["raft"] else _SWARM_SENTENCES
    for kind in data["events"]["kinds"]:
        kind[1] = sentences.get(kind[0], kind[1])
    for row in data.get("story", ()):
        row[2] = "client" if row[2] == "operator" else row[2]  # the row's actor
    return data


def page_of_failure(
    trace: Trace, rule: str, observation: str, remarks: Sequence[str], picture: Json, line: int = 0
) -> Page:
    """Return a page that opens at the failure, which is the last event of the trace."""
    history, last = History(trace), trace.events[-1]
    violation = Broken(last.at, last.seq, rule, observation)
    verdicts = [Verdict(rule, FAIL, violation.describe(rule), broken=(violation,))]
    place = f" See line {line} of your file." if line else ""
    failure = {"mistake": f"The mistake: {observation}.{place}"}
    data = with_lab_sentences(run_data(history, verdicts)) | {"picture": picture | failure}
    return render_report(data, history, SavedResult(FAIL, tuple(verdicts), remarks=tuple(remarks)), rule)


def page_of_pass(trace: Trace, now: Micros, remarks: Sequence[str], picture: Json) -> Page:
    """End the trace of a run that broke no rule, and return its page."""
    trace.record(RunEnded("no rule was broken"), now, 0)
    history = History(trace)
    data = with_lab_sentences(run_data(history, [])) | {"picture": picture}
    return render_report(data, history, SavedResult(PASS, (), remarks=tuple(remarks)), "This run broke no rule")
