"""Compares swarmsim's answers with those of the naive judge.

python -m tests.witness.compare 1..2000      # counts the answers, and lists the disagreements
python -m tests.witness.compare 17           # also prints the scenario of that seed
"""

import json
import re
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
from tests.support import exceptions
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
    exception: str = ""  # the name of the exception that allows the two sides to differ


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


def decidable(spec: Keys, seen: Observed) -> Keys:
    """Leave out the expectations whose verdict or caveat depends on a cause that only the trace records."""

    def is_decidable(expect: Keys) -> bool:
        may_have_caveat = "restored_within" in expect and "leader" not in expect
        readings = (
            [expect, judge.routed(expect)] if may_have_caveat and judge.verdict(expect, seen) == PASS else [expect]
        )
        return not any(judge.depends_on_recorded_causes(reading, seen) for reading in readings)

    return spec | {"expect": [expect for expect in spec["expect"] if "after" not in expect or is_decidable(expect)]}


def compared_run(seed: int, generate: Callable[[int], Keys] = whole_scenario) -> tuple[Keys, swarmsim.Result, Observed]:
    """Generate and run a scenario with expectations that the witness can decide."""
    spec = generate(seed)
    seen = observe(spec)[1]
    spec["expect"] = _expectations(spec, seen)
    if "stop_at" in spec:
        spec = decidable(spec, seen)
        return spec, swarmsim.run(swarmsim.Scenario(**spec), gossip=seed % 4 == 0), seen
    result, seen = observe(spec)  # the expectations decide when the run ends
    fewer = decidable(spec, seen)
    return (spec, result, seen) if fewer == spec else (fewer, *observe(fewer))


def answers(seed: int, generate: Callable[[int], Keys] = whole_scenario) -> list[Answer]:
    return answers_about(*compared_run(seed, generate))


def answers_about(spec: Keys, result: swarmsim.Result, seen: Observed) -> list[Answer]:
    """Return both sides' answers about a run. A `convergence` must be the last of its expectations."""
    results = _verdicts_answers(spec, result, seen)
    if untested := {verdict.name for verdict in result.untested}:
        results += _answers_with_nothing_happens(untested, spec, result, seen)
    for name, entry in seen.entries.items():
        if "when" in entry.data:
            question = f"when `{name}` has its condition"
            results.append(Answer(question, entry.met_at, triggers.met_at(entry, seen), form="triggers"))
            if entry.began is not None:
                results.append(Answer(f"`{name}` begins in time", triggers.has_waited(entry), True, form="triggers"))
    for service in sorted(spec["services"].keys() - {"job"}):
        for name, naive in _measures(service, seen).items():
            value = METRICS[name].read(result.history, [service]).value
            product = None if isnan(value) else round(value * 1e6)
            is_forecast = "unreachable" in name and "stop_at" not in spec and _ends_without_a_route(service, seen)
            exception = "route-forecast" if is_forecast else ""
            results.append(Answer(f"{service} {name} in microseconds", product, naive, exception=exception))
    return results


def _verdicts_answers(spec: Keys, result: swarmsim.Result, seen: Observed) -> list[Answer]:
    pairs = zip(spec["expect"], result.verdicts, strict=False)
    return [answer for expect, verdict in pairs for answer in _answers_on(expect, verdict, spec, result, seen)]


def _answers_with_nothing_happens(names: set[str], spec: Keys, result: swarmsim.Result, seen: Observed) -> list[Answer]:
    """Add `nothing_happens` to the untested expectations, as swarmsim advises, and compare their new verdicts."""
    positions = [position for position, e in enumerate(result.scenario.expect) if e.text in names]
    if not positions:
        return []
    expect = [keys | {"nothing_happens": True} if n in positions else keys for n, keys in enumerate(spec["expect"])]
    spec = spec | {"expect": expect}
    advised = _naming_first_repetitions(spec) if "timeline" in names else spec
    result = swarmsim.run(swarmsim.Scenario(**advised), gossip=False)
    results = [answer for n in positions for answer in _answers_on(expect[n], result.verdicts[n], spec, result, seen)]
    untested = [verdict.name for verdict in result.untested]
    return [*results, Answer("what is still untested", untested, [], form="tested")]


def _naming_first_repetitions(spec: Keys) -> Keys:
    """Write `e1-1` where the bare name of a repeated entry means its first repetition, as swarmsim advises."""
    repeated = {entry["name"] for entry in spec["timeline"] if entry.keys() & {"times", "parallel"}}

    def named(keys: Keys, key: str) -> Keys:
        name = re.match(r"\w*", str(keys.get(key, "")))
        assert name is not None
        return keys | {key: keys[key].replace(name[0], f"{name[0]}-1", 1)} if name[0] in repeated else keys

    timeline = [named(entry, "at") for entry in spec["timeline"]]
    return spec | {"timeline": timeline, "expect": [named(keys, "until") for keys in spec["expect"]]}


def _answers_on(expect: Keys, verdict: Any, spec: Keys, result: swarmsim.Result, seen: Observed) -> list[Answer]:
    results = _broken_promises(expect, verdict, spec, seen)
    if counting.rules_out_a_pass(expect, spec, seen):
        is_clean = verdict.state == PASS and not verdict.caveat
        results.append(Answer(f"{verdict.name} passes without a caveat", is_clean, False, verdict.seen, "counting"))
    if expect.keys() & {"lost", "convergence"}:  # the naive judge has no rule for these
        return results
    answer = _state_answer(expect, verdict, spec, seen)
    if answer.product != answer.naive:
        is_withheld = verdict.state == UNKNOWN and any(result.trace.of(RouteAssumed))
        answer = answer._replace(exception="assumed-route" if is_withheld else _exception_for(expect, spec, seen))
    results.append(answer)
    if "restored_within" in expect and "leader" not in expect and answer.naive == verdict.state == PASS:
        results.append(_caveat_answer(expect, verdict, spec, seen))
    return results


def _broken_promises(expect: Keys, verdict: Any, spec: Keys, seen: Observed) -> list[Answer]:
    results = []
    is_about_all = expect.keys() & RECOVERY_FORMS and "service" not in expect
    has_global = any(keys.get("deploy", {}).get("mode") == "global" for keys in spec["services"].values())
    exception = "missing-node" if verdict.caveat and is_about_all and has_global else ""
    impossible = {PASS: promises.cannot_pass(expect, seen, spec["expect"]), FAIL: promises.cannot_fail(expect, seen)}
    for state, is_impossible in impossible.items():
        if is_impossible:
            question = f"{verdict.name} is {state}"
            results.append(Answer(question, verdict.state == state, False, verdict.seen, "promises", exception))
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


def _state_answer(expect: Keys, verdict: Any, spec: Keys, seen: Observed) -> Answer:
    naive = judge.verdict(expect, seen)
    if verdict.is_untested:
        return Answer(f"{verdict.name} would pass if it were tested", PASS, naive, verdict.seen, "tested")
    if naive == PASS and verdict.hidden_from is not None and _fails_alone(expect, spec, seen, verdict.hidden_from):
        naive = UNKNOWN
    return Answer(verdict.name, str(verdict.state), naive, verdict.seen, _form(expect))


def _caveat_answer(expect: Keys, verdict: Any, spec: Keys, seen: Observed) -> Answer:
    product, naive = verdict.caveat_kind == UNREACHABLE, judge.has_caveat(expect, seen)
    exception = ""
    if product != naive:
        exception = _exception_for(expect, spec, seen) or _exception_for(judge.routed(expect), spec, seen)
        exception = "ends-unreachable" if _ends_unreachable(expect, spec, seen) else exception
    return Answer(f"caveat of {verdict.name}", product, naive, verdict.seen, "caveats", exception)


def _exception_for(expect: Keys, spec: Keys, seen: Observed) -> str:
    """Return the reason why the samples cannot decide this expectation, or ""."""
    if judge.depends_on_recorded_causes(expect, seen):
        return "recorded-cause"
    has_requests = any("request" in entry for entry in spec["timeline"])
    return "lost-requests" if has_requests and "reachable_within" in expect else ""


def _ends_unreachable(expect: Keys, spec: Keys, seen: Observed) -> bool:
    services = [expect["service"]] if "service" in expect else spec["services"].keys() - {"job"}
    # The end itself has no length.
    last = ([c for c in censuses(service, seen, routed=True) if c.time < seen.end][-1] for service in services)
    return any(census.desired and not census.answers for census in last)


def _ends_without_a_route(service: str, seen: Observed) -> bool:
    return any(each.service == service and each.reach is Reach.NO_ROUTE for each in seen.at(seen.end).containers)


def _measures(service: str, seen: Observed) -> dict[str, int | None]:
    routed = outages.measures(service, seen, routed=True)
    return dict(outages.measures(service, seen)) | {
        "unreachable": routed["down"],
        "partly-unreachable": routed["degraded"],
    }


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
    """Describe the differences that no exception allows, and count the exceptions that the others need."""
    different = [answer for answer in results if answer.product != answer.naive]
    for answer in different:
        if answer.exception:
            exceptions.count(answer.exception)
    return [
        f"{answer.question}: swarmsim says {answer.product} ({answer.remark}), the naive judge {answer.naive}\n"
        f"  again: python -m tests.witness.compare {seed}"
        for answer in different
        if not answer.exception
    ]


def main(seeds: str) -> int:
    first, _, last = seeds.partition("..")
    counts: dict[str, Counter[object]] = defaultdict(Counter)
    excused = Counter[str]()
    different = 0
    for seed in range(int(first), int(last or first) + 1):
        if not last:
            print(json.dumps(compared_run(seed)[0]))
        results = answers(seed)
        for answer in results:
            counts[answer.form][str(answer.naive)] += 1
        excused.update({answer.exception for answer in results if answer.product != answer.naive} - {""})
        for line in disagreements(seed, results):
            different += 1
            print(line, flush=True)
    measurements = counts.pop("measurements").total()
    checked = {form: counts.pop(form, Counter()).total() for form in ("triggers", "promises", "counting", "tested")}
    caveats = counts.pop("caveats", Counter())
    for form in sorted(counts):
        print(f"{form}: " + ", ".join(f"{counts[form][state]} {state}" for state in (PASS, FAIL, UNKNOWN)))
    print(f"passed restored_within: {caveats[True]} with a caveat, {caveats[False]} without")
    for name, count in sorted(excused.items()):
        print(f"exception {name}: {count} seeds")
    print(f"{checked['tested']} answers on untested expectations")
    print(f"{checked['triggers']} times of triggers, {checked['promises']} verdicts that a promise rules out")
    print(f"{checked['counting']} verdicts that plain counting rules out")
    print(f"{measurements} measurements, {different} disagreements")
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
