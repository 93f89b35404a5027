"""Concludes a run with its answer and its impact, for the last line of a report, for `test` and for a figure.

The answer to a FAIL or an UNKNOWN is the sentence of the first such verdict. The states that need an operator follow
it, and then the worst two kinds of impact (`impact.Kind`). Both leave out what the answer states.

The last line aims at under 200 characters. It drops whole facts, the least important first, and then takes the brief
form of the answer. It never drops words, lasting harm or an outage, so it is longer if those need more room.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from swarmsim.blocks import one_line
from swarmsim.scenario.language.properties import PROPERTIES
from swarmsim.text import count_of, last_line, strip_error, with_short_digests
from ..history import History
from ..history.constraints import explain_for_service
from ..history.long_runs import is_long
from .convergence.slots import BROKEN_RELEASE, NO_LEADER, NOT_RUNNING, OUTDATED, TOO_MANY
from .harms import HarmKind
from .impact import Impact, Kind, describe_impact, describe_needs, lasting_states
from .result import RunResult
from .uptime_summary import describe_lowest
from .verdict import FAIL, HARM, PASS, UNKNOWN, Verdict

MAX_LINE = 199
#: The impact that the sentence of a violation states, by the violation's kind.
_STATED_BY = {NO_LEADER: Kind.LEADERLESS, **{harm.value: Kind[harm.states] for harm in HarmKind if harm.states}}
_ALL_PASSED = {0: "the built-in checks passed", 2: "both expectations were met"}


class Conclusion(NamedTuple):
    answer: str
    more: int = 0  # the further verdicts that have an explanation of their own
    impact: tuple[Impact, ...] = ()
    uptime: str = ""  # of a long run
    needs: tuple[str, ...] = ()  # further lasting harm, and the states that need an operator
    brief: str = ""  # see `Explanation.brief`
    more_noun: str = "failure"

    def text(self, width: int = MAX_LINE) -> str:
        """Return the answer, and as much of the rest as fits into the width."""
        texts = list(self._texts())
        return next((text for text in texts if len(text) <= width), texts[-1])

    def _texts(self) -> Iterator[str]:
        """Yield ever shorter texts. An outage can do without the other services that it names."""
        more = f", and {count_of(self.more, f'more {self.more_noun}')}" if self.more else ""
        lasting = [str(impact) for impact in self.impact if impact.kind <= Kind.MISSING]
        lasting = [*self.needs, *lasting, *filter(None, [self.uptime])]
        passing = [impact for impact in self.impact if impact.kind > Kind.MISSING]
        grave = [impact for impact in passing if impact.kind < Kind.FEWER]
        for answer in map(one_line, (self.answer, self.brief or self.answer)):
            for impacts in (passing, grave):
                for named in range(len(impacts), -1, -1):
                    shown = (*impacts[:named], *(impact._replace(others="") for impact in impacts[named:]))
                    yield " · ".join([answer + more, *lasting, *map(str, shown)])

    def line(self, start: str, *facts: str, code: int, kept: Sequence[str] = ()) -> str:
        """Return a command's last line, which begins with `start`.

        A PASS has all `facts`, as they qualify it. Otherwise the last ones may give way to `kept`.
        """
        shorter = [(*facts[:count], *kept) for count in reversed(range(len(facts) if code else 0))]
        for shown in (facts, *shorter):
            width = MAX_LINE - len(last_line(start, *shown, code=code))
            if len(text := self.text(width)) <= width:
                break
        return last_line(start + text, *shown, code=code)


def conclude(result: RunResult) -> Conclusion:
    history, verdict = result.history, answering_pass(result)
    if result.state != PASS:
        from .explanations import explain_all

        (verdict, explanation), *others = explain_all(verdicts_to_explain(result), history)
        states = [other.state for other, its in others if not its.points_to]
        states += [verdict.state] * len(verdict.details) if verdict.name == HARM and verdict.violations else []
        noun = "problem" if UNKNOWN in states else "failure"
        conclusion = Conclusion(explanation.headline, len(states), brief=explanation.brief, more_noun=noun)
        if unmet := _unmet_constraint(verdict, history):
            conclusion = conclusion._replace(answer=f"the swarm did not converge: {unmet}", brief=unmet)
    elif verdict is not None:
        conclusion = Conclusion(describe_pass(verdict))
    elif not (count := len(_without_waivers(result))) and expectations_of(result):
        conclusion = Conclusion("the built-in checks that are not waived passed")
    else:
        conclusion = Conclusion(_ALL_PASSED.get(count, f"all {count} expectations were met"))
    stated = [] if verdict is None else list(_stated_by(verdict, result))
    impact = tuple(describe_impact(history, stated))
    harms = _further_harm(result, verdict, {*stated, *((each.kind, each.service) for each in impact)})
    return conclusion._replace(
        answer=with_short_digests(strip_error(conclusion.answer)),
        impact=impact,
        uptime=describe_lowest(history) if is_long(history) else "",
        needs=(*harms, *describe_needs(history, stated)),
    )


def _unmet_constraint(verdict: Verdict, history: History) -> str:
    """Docker's error counts the nodes that each filter rejects, which hides the one that matters."""
    first = next(iter(verdict.violations), None)
    if not verdict.always or verdict.state is not FAIL or first is None or first.kind != NOT_RUNNING:
        return ""
    unmet = explain_for_service(history, first.service, history.end)
    return unmet and f"{first.service} cannot be placed: {unmet}"


def _further_harm(result: RunResult, answer: Verdict | None, shown: set[tuple[Kind, str]]) -> Iterator[str]:
    """Yield the lasting harm that neither the answer nor an impact states. Those of the worst kinds name all."""
    for verdict in (verdict for verdict in result.verdicts if verdict.name == HARM):
        for problem in verdict.violations[verdict is answer :]:
            kind = _STATED_BY.get(problem.kind)
            if kind is None or (kind > Kind.MISSING and (kind, problem.service) not in shown):
                yield problem.facts["fact"]


def _stated_by(verdict: Verdict, result: RunResult) -> Iterator[tuple[Kind, str]]:
    """Yield each kind of impact that the verdict's sentence states, with its service."""
    if (e := verdict.expectation) and e.subject in PROPERTIES:
        if verdict.state is not UNKNOWN and (name := PROPERTIES[e.subject][e.property].states):
            impact = Kind[name], "".join(e.names) if e.subject == "service" else ""
            since = lasting_states(result.history).get(impact)
            has_seen_it = since is not None and verdict.state is FAIL and (verdict.at or 0) >= since
            if has_seen_it or (e.at_end and e.nodes is None and not e.per):
                yield impact
    if (verdict.name, verdict.state) == (HARM, UNKNOWN):  # a doubt is no violation
        doubts = (harm for harm in result.harms if harm.counts and harm.at == verdict.at and harm.kind.states)
        yield from ((Kind[harm.kind.states], harm.service) for harm in doubts)
    for first in () if verdict.passed else verdict.violations[:1]:
        if first.kind in _STATED_BY:
            yield _STATED_BY[first.kind], first.service
        elif first.kind == BROKEN_RELEASE or (first.kind in (OUTDATED, TOO_MANY) and first.facts["update"]):
            yield Kind.PAUSED, first.service


def expectations_of(result: RunResult) -> list[Verdict]:
    return [verdict for verdict in result.verdicts if verdict.expectation]


def _without_waivers(result: RunResult) -> list[Verdict]:
    return [verdict for verdict in result.verdicts if verdict.expectation and not verdict.expectation.waived]


def answering_pass(result: RunResult) -> Verdict | None:
    """Return the only expectation of a run that passed. The last line has its sentence."""
    expectations = _without_waivers(result)
    return expectations[0] if result.state == PASS and len(expectations) == 1 else None


def verdicts_to_explain(result: RunResult) -> Sequence[Verdict]:
    if result.restarts is not None and not result.command_verdict.passed:
        return [result.command_verdict]  # the others say nothing if the controller did not run properly
    return result.verdicts


def describe_pass(verdict: Verdict) -> str:
    """Return the measure and the limit."""
    return verdict.sentence or f"{verdict.name}: {verdict.seen}"
