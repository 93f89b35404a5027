"""Compares swarmsim's answers with those of the naive judge.

python -m tests.witness.compare 1..2000      # counts the answers, and lists the disagreements
python -m tests.witness.compare 17           # also prints the scenario of that seed
"""

from __future__ import annotations

import json
import sys
from collections import Counter, defaultdict
from collections.abc import Callable
from math import isnan
from typing import Any, NamedTuple
from unittest.mock import patch

import swarmsim
from swarmsim.analysis.checks.expectations.caveats import UNREACHABLE
from swarmsim.analysis.history.metrics import METRICS
from swarmsim.runner.timeline import TimelineRunner
from swarmsim.trace.events import RouteAssumed
from . import counting, judge, outages, promises, triggers
from .expectations import (
    coincident_expectations,
    expectations,
    moment_expectations,
    placement_expectations,
    promised_expectations,
    recovery_expectations,
    route_expectations,
    spec_field_expectations,
)
from .sampler import observe
from .samples import Observed, Reach
from .scenarios import Keys
from .states import FAIL, PASS, UNKNOWN
from .whole_language import whole_scenario
from .witness import censuses

RECOVERY_FORMS = ("restored_within", "reachable_within")
FORMS = (*RECOVERY_FORMS, "reached_within", "within", "at")


class Answer(NamedTuple):
    question: str
    product: object
    naive: object
    remark: str = ""
    form: str = "measurements"


def case(seed: int, generate: Callable[[int], Keys] = whole_scenario) -> Keys:
    """Generate a scenario with expectations."""
    spec = generate(seed)
    seen = observe(spec)[1]
    return spec | {"expect": _expectations(spec, seen)}


def _expectations(spec: Keys, seen: Observed) -> list[Keys]:
    generators = (
        expectations,
        recovery_expectations,
        route_expectations,
        coincident_expectations,
        placement_expectations,
        spec_field_expectations,
        moment_expectations,
        promised_expectations,
    )
    return [expect for generate in generators for expect in generate(spec, seen)]


def answers(seed: int, generate: Callable[[int], Keys] = whole_scenario) -> list[Answer]:
    spec = generate(seed)
    seen = observe(spec)[1]
    spec["expect"] = _expectations(spec, seen)
    if "stop_at" in spec:
        return answers_about(spec, swarmsim.run(swarmsim.Scenario(**spec), gossip=seed % 4 == 0), seen)
    return answers_about(spec, *observe(spec))  # the expectations decide when the run ends


def answers_about(spec: Keys, result: swarmsim.Result, seen: Observed) -> list[Answer]:
    """Return both sides' answers about a run. A `convergence` must be the last of its expectations."""
    has_requests = any("request" in entry for entry in spec["timeline"])
    has_assumed_a_route = any(result.trace.of(RouteAssumed))  # swarmsim then withholds a PASS
    results = []
    result = result.as_if_tested()  # the witness does not ask whether an expectation was tested
    for expect, verdict in zip(spec["expect"], result.verdicts, strict=False):
        results += _broken_promises(expect, verdict, spec, seen)
        if counting.rules_out_a_pass(expect, spec, seen):
            is_clean = verdict.state == PASS and not verdict.caveat
            results.append(Answer(f"{verdict.name} passes without a caveat", is_clean, False, verdict.seen, "counting"))
        if has_assumed_a_route and verdict.state == UNKNOWN:
            results.append(Answer(verdict.name, None, None, form="not compared"))
        elif not expect.keys() & {"lost", "convergence"}:
            results += _verdict_answers(expect, verdict, spec, seen, has_requests)
    for name, entry in seen.entries.items():
        if "when" in entry.data:
            question = f"when `{name}` has its condition"
            results.append(Answer(question, entry.met_at, triggers.met_at(entry, seen), form="triggers"))
            if entry.began is not None:
                results.append(Answer(f"`{name}` begins in time", triggers.has_waited(entry), True, form="triggers"))
    for service in sorted(spec["services"].keys() - {"job"}):
        for name, naive in _measures(service, seen, has_forecast="stop_at" not in spec).items():
            value = METRICS[name].read(result.history, [service]).value
            product = None if isnan(value) else round(value * 1e6)
            results.append(Answer(f"{service} {name} in microseconds", product, naive))
    return results


def _broken_promises(expect: Keys, verdict: Any, spec: Keys, seen: Observed) -> list[Answer]:
    results = []
    # An expectation on all services may pass with a caveat while a global service lacks a node.
    is_excused = verdict.caveat and expect.keys() & RECOVERY_FORMS and "service" not in expect
    impossible = {PASS: promises.cannot_pass(expect, seen, spec["expect"]), FAIL: promises.cannot_fail(expect, seen)}
    for state, is_impossible in impossible.items():
        if is_impossible and not is_excused:
            question = f"{verdict.name} is {state}"
            results.append(Answer(question, verdict.state == state, False, verdict.seen, "promises"))
    return results


def _fails_alone(expect: Keys, spec: Keys, seen: Observed, later: int) -> bool:
    """Return whether the witness sees a failure in a run in which no entry begins from the time `later` on."""

    def start(timeline: TimelineRunner, method: Any = TimelineRunner.start) -> None:
        timeline.no_entries_from = later
        method(timeline)

    with patch.object(TimelineRunner, "start", start):
        alone = observe(spec)[1]
    for key in ("node", "nodes"):  # the target of an entry that was left out still means the same nodes
        name, is_target, _ = str(expect.get(key)).partition(".target")
        if is_target and alone.entries[name].began is None:
            expect = expect | {key: list(seen.entries[name].nodes)}
    return judge.verdict(expect, alone) == FAIL or judge.depends_on_recorded_causes(expect, alone)


def _verdict_answers(expect: Keys, verdict: Any, spec: Keys, seen: Observed, has_requests: bool) -> list[Answer]:
    # Lost requests can add to the time unreachable, and the witness does not follow them.
    if judge.depends_on_recorded_causes(expect, seen) or (has_requests and "reachable_within" in expect):
        return [Answer(verdict.name, None, None, form="not compared")]
    naive = judge.verdict(expect, seen)
    if naive == PASS and verdict.hidden_from is not None and _fails_alone(expect, spec, seen, verdict.hidden_from):
        naive = UNKNOWN
    results = [Answer(verdict.name, str(verdict.state), naive, verdict.seen, _form(expect))]
    may_have_caveat = "restored_within" in expect and "leader" not in expect and naive == verdict.state == PASS
    may_have_caveat = may_have_caveat and not _ends_unreachable(expect, spec, seen)  # the check *harm* judges that
    if may_have_caveat and not has_requests and not judge.depends_on_recorded_causes(judge.routed(expect), seen):
        caveat = judge.has_caveat(expect, seen)
        results.append(
            Answer(f"caveat of {verdict.name}", verdict.caveat_kind == UNREACHABLE, caveat, verdict.seen, "caveats")
        )
    return results


def _ends_unreachable(expect: Keys, spec: Keys, seen: Observed) -> bool:
    services = [expect["service"]] if "service" in expect else spec["services"].keys() - {"job"}
    # The end itself has no length.
    last = ([c for c in censuses(service, seen, routed=True) if c.time < seen.end][-1] for service in services)
    return any(census.desired and not census.answers for census in last)


def _measures(service: str, seen: Observed, has_forecast: bool) -> dict[str, int | None]:
    """Leave out the times unreachable if they may include the forecast of routes that return after the end."""
    measures = dict(outages.measures(service, seen))
    last = [container for container in seen.at(seen.end).containers if container.service == service]
    if not (has_forecast and any(container.reach is Reach.NO_ROUTE for container in last)):
        routed = outages.measures(service, seen, routed=True)
        measures |= {"unreachable": routed["down"], "partly-unreachable": routed["degraded"]}
    return measures


def _form(expect: Keys) -> str:
    if expect.keys() & {"nodes", "per"}:
        return "nodes and per"
    form = next((form for form in FORMS if form in expect), "other expectations")
    if form not in RECOVERY_FORMS:
        return form
    if "after" in expect:
        form += " with after"
    return f"{form}, {'leader' if 'leader' in expect else 'one service' if 'service' in expect else 'all services'}"


def disagreements(seed: int, results: list[Answer]) -> list[str]:
    return [
        f"{answer.question}: swarmsim says {answer.product} ({answer.remark}), the naive judge {answer.naive}\n"
        f"  again: python -m tests.witness.compare {seed}"
        for answer in results
        if answer.product != answer.naive
    ]


def main(seeds: str) -> int:
    first, _, last = seeds.partition("..")
    counts: dict[str, Counter[object]] = defaultdict(Counter)
    different = 0
    for seed in range(int(first), int(last or first) + 1):
        if not last:
            print(json.dumps(case(seed)))
        results = answers(seed)
        for answer in results:
            counts[answer.form][answer.naive] += 1
        for line in disagreements(seed, results):
            different += 1
            print(line, flush=True)
    measurements = counts.pop("measurements").total()
    checked = {form: counts.pop(form, Counter()).total() for form in ("triggers", "promises", "counting")}
    caveats = counts.pop("caveats", Counter())
    left_open = counts.pop("not compared", Counter()).total()
    for form in sorted(counts):
        print(f"{form}: " + ", ".join(f"{counts[form][state]} {state}" for state in (PASS, FAIL, UNKNOWN)))
    print(f"passed restored_within: {caveats[True]} with a caveat, {caveats[False]} without")
    print(f"not compared, because they depend on recorded causes, requests or assumed routes: {left_open} verdicts")
    print(f"{checked['triggers']} times of triggers, {checked['promises']} verdicts that a promise rules out")
    print(f"{checked['counting']} verdicts that plain counting rules out")
    print(f"{measurements} measurements, {different} disagreements")
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
