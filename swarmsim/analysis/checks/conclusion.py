"""Concludes a run with its answer and its impact, for the last line of a report, for `test` and for a figure.

The answer to a FAIL or an UNKNOWN is the sentence of the first such verdict. The states that need an operator follow
it, and then the worst two kinds of impact (`impact.Kind`). Both leave out what the answer states.

The last line stays under 200 characters. The impact gives way from its end, but the answer gets its brief form if that
makes room for an outage or anything worse. If the brief answer is too long by itself, it loses words from its middle,
as it ends with what was seen.
"""

from collections.abc import Iterator, Sequence
from textwrap import shorten
from typing import NamedTuple

from swarmsim.blocks import one_line
from swarmsim.scenario.language.properties import PROPERTIES
from swarmsim.text import count_of, last_line, strip_error, with_short_digests
from ..history.long_runs import is_long
from .convergence.slots import BROKEN_RELEASE, NO_LEADER, OUTDATED, TOO_MANY
from .harms import HarmKind
from .impact import Impact, Kind, describe_impact, describe_needs, lasting_states
from .result import RunResult
from .uptime_summary import describe_lowest
from .verdict import FAIL, HARM, PASS, UNKNOWN, Verdict

MAX_LINE, MIN_ANSWER = 199, 40
#: The impact that the sentence of a violation states, by the violation's kind.
_STATED_BY = {
    NO_LEADER: Kind.LEADERLESS,
    HarmKind.NO_COMMIT.value: Kind.LEADERLESS,
    HarmKind.NO_DATA.value: Kind.DATA,
    HarmKind.UNREACHABLE.value: Kind.UNREACHABLE,
    **{harm.value: Kind.MISSING for harm in (HarmKind.REPLICAS, HarmKind.CRASH_LOOP, HarmKind.COMPLETIONS)},
}
_ALL_PASSED = {0: "the built-in checks passed", 2: "both expectations were met"}


class Conclusion(NamedTuple):
    answer: str
    more: int = 0  # the further verdicts that have an explanation of their own
    impact: tuple[Impact, ...] = ()
    uptime: str = ""  # of a long run
    needs: tuple[str, ...] = ()  # the states that need an operator, the worst first
    brief: str = ""  # see `Explanation.brief`
    more_noun: str = "failure"

    def text(self, width: int = MAX_LINE) -> str:
        """Return the answer, and as much of the rest as fits into the width."""
        more = f", and {count_of(self.more, f'more {self.more_noun}')}" if self.more else ""
        needs = [more, *(f" · {fact}" for fact in self.needs)]
        grave = sum(impact.kind <= Kind.DOWN for impact in self.impact) + bool(self.uptime)
        fitting: dict[int, str] = {}  # the best text for each number of grave facts
        for answer in map(one_line, (self.answer, self.brief or self.answer)):
            for facts in self._impacts_to_try():
                if len(text := " · ".join([answer + "".join(needs), *facts])) <= width:
                    fitting.setdefault(min(len(facts), grave), text)
        if fitting:
            return fitting[max(fitting)]
        while needs and len("".join(needs)) > width - min(len(answer), MIN_ANSWER):
            needs.pop()
        rest = "".join(needs)
        return _without_middle(answer, width - len(rest)) + rest

    def _impacts_to_try(self) -> Iterator[list[str]]:
        """Yield ever fewer impacts, each time with and without the other services that they name."""
        full, short = [*map(str, self.impact)], [f"{impact.service} {impact.fact}" for impact in self.impact]
        if self.uptime:  # only lost data and replicas that stay away matter more
            lasting = sum(impact.kind <= Kind.MISSING for impact in self.impact)
            full.insert(lasting, self.uptime)
            short.insert(lasting, self.uptime)
        for count in range(len(full), -1, -1):
            for named in range(count, -1, -1):
                yield full[:named] + short[named:count]

    def line(self, start: str, *facts: str, code: int) -> str:
        """Return a command's last line, which begins with `start`."""
        width = MAX_LINE - len(last_line(start, *facts, code=code))
        if facts and width < MIN_ANSWER:
            return self.line(start, *facts[:-1], code=code)
        return last_line(start + self.text(width), *facts, code=code)


def _without_middle(text: str, width: int) -> str:
    if len(text) <= width:
        return text
    start = shorten(text, max(2, width // 2), placeholder=" …", break_on_hyphens=False)
    return f"{start} {text[len(start) - width :].split(' ', 1)[-1]}"[:width]


def conclude(result: RunResult) -> Conclusion:
    history, verdict = result.history, answering_pass(result)
    if result.state != PASS:
        from .explanations import explain_all

        (verdict, explanation), *others = explain_all(verdicts_to_explain(result), history)
        states = [other.state for other, its in others if not its.points_to]
        states += [verdict.state] * len(verdict.details) if verdict.name == HARM and verdict.violations else []
        noun = "problem" if UNKNOWN in states else "failure"
        conclusion = Conclusion(explanation.headline, len(states), brief=explanation.brief, more_noun=noun)
    elif verdict is not None:
        conclusion = Conclusion(describe_pass(verdict))
    elif not (count := len(_without_waivers(result))) and expectations_of(result):
        conclusion = Conclusion("the built-in checks that are not waived passed")
    else:
        conclusion = Conclusion(_ALL_PASSED.get(count, f"all {count} expectations were met"))
    stated = [] if verdict is None else list(_stated_by(verdict, result))
    return conclusion._replace(
        answer=with_short_digests(strip_error(conclusion.answer)),
        impact=tuple(describe_impact(history, stated)),
        uptime=describe_lowest(history) if is_long(history) else "",
        needs=tuple(describe_needs(history, stated)),
    )


def _stated_by(verdict: Verdict, result: RunResult) -> Iterator[tuple[Kind, str]]:
    """Yield each kind of impact that the verdict's sentence states, with its service."""
    if (e := verdict.expectation) and e.subject in PROPERTIES:
        if verdict.state is not UNKNOWN and (name := PROPERTIES[e.subject][e.property].states):
            impact = Kind[name], "".join(e.names) if e.subject == "service" else ""
            since = lasting_states(result.history).get(impact)
            has_seen_it = since is not None and verdict.state is FAIL and (verdict.at or 0) >= since
            if has_seen_it or (e.at_end and e.nodes is None and not e.per):
                yield impact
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
