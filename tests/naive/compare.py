"""Compares swarmsim's answers with those of the naive judge.

python -m tests.naive.compare 1..2000      # counts the answers, and lists the disagreements
python -m tests.naive.compare 17           # also prints the scenario of that seed
"""

from __future__ import annotations

import json
import sys
from collections import Counter, defaultdict
from collections.abc import Callable
from math import isnan
from typing import NamedTuple

import swarmsim
from swarmsim.analysis.history.metrics import METRICS
from . import judge, outages
from .expectations import expectations, recovery_expectations, route_expectations
from .sampler import observe
from .samples import Observed, Reach
from .scenarios import Keys
from .states import FAIL, PASS, UNKNOWN
from .variations import varied_scenario

RECOVERY_FORMS = ("restored_within", "reachable_within")
FORMS = (*RECOVERY_FORMS, "reached_within", "within")


class Answer(NamedTuple):
    question: str
    product: object
    naive: object
    remark: str = ""
    form: str = "measurements"


def case(seed: int, generate: Callable[[int], Keys] = varied_scenario) -> Keys:
    """Generate a scenario with expectations."""
    spec = generate(seed)
    seen = observe(spec)[1]
    return spec | {"expect": _expectations(spec, seen)}


def _expectations(spec: Keys, seen: Observed) -> list[Keys]:
    return expectations(spec, seen) + recovery_expectations(spec, seen) + route_expectations(spec, seen)


def answers(seed: int, generate: Callable[[int], Keys] = varied_scenario) -> list[Answer]:
    spec = generate(seed)
    seen = observe(spec)[1]
    spec["expect"] = _expectations(spec, seen)
    if "stop_at" in spec:
        result = swarmsim.run(swarmsim.Scenario(**spec), gossip=seed % 4 == 0)
    else:  # the expectations decide when the run ends
        result, seen = observe(spec)
    results = []
    for expect, verdict in zip(spec["expect"], result.verdicts, strict=False):
        if judge.depends_on_recorded_causes(expect, seen):
            results.append(Answer(verdict.name, None, None, form="not compared"))
            continue
        naive = judge.verdict(expect, seen)
        results.append(Answer(verdict.name, str(verdict.state), naive, verdict.seen, _form(expect)))
        may_have_caveat = "restored_within" in expect and "leader" not in expect and naive == verdict.state == PASS
        if may_have_caveat and not judge.depends_on_recorded_causes(judge.routed(expect), seen):
            caveat = judge.has_caveat(expect, seen)
            results.append(Answer(f"caveat of {verdict.name}", bool(verdict.caveat), caveat, verdict.seen, "caveats"))
    for service in sorted(spec["services"].keys() - {"job"}):
        for name, naive in _measures(service, seen, has_forecast="stop_at" not in spec).items():
            value = METRICS[name].read(result.history, [service]).value
            product = None if isnan(value) else round(value * 1e6)
            results.append(Answer(f"{service} {name} in microseconds", product, naive))
    return results


def _measures(service: str, seen: Observed, has_forecast: bool) -> dict[str, int | None]:
    """Leave out the times unreachable if they may include the forecast of routes that return after the end."""
    measures = dict(outages.measures(service, seen))
    last = [container for container in seen.at(seen.end).containers if container.service == service]
    if not (has_forecast and any(container.reach is Reach.NO_ROUTE for container in last)):
        routed = outages.measures(service, seen, routed=True)
        measures |= {"unreachable": routed["down"], "partly-unreachable": routed["degraded"]}
    return measures


def _form(expect: Keys) -> str:
    form = next((form for form in FORMS if form in expect), "other expectations")
    if form not in RECOVERY_FORMS:
        return form
    if "after" in expect:
        form += " with after"
    return f"{form}, {'leader' if 'leader' in expect else 'one service' if 'service' in expect else 'all services'}"


def disagreements(seed: int, results: list[Answer]) -> list[str]:
    return [
        f"{answer.question}: swarmsim says {answer.product} ({answer.remark}), the naive judge {answer.naive}\n"
        f"  again: python -m tests.naive.compare {seed}"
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
    caveats = counts.pop("caveats", Counter())
    left_open = counts.pop("not compared", Counter()).total()
    for form in sorted(counts):
        print(f"{form}: " + ", ".join(f"{counts[form][state]} {state}" for state in (PASS, FAIL, UNKNOWN)))
    print(f"passed restored_within: {caveats[True]} with a caveat, {caveats[False]} without")
    print(f"not compared, because they depend on recorded causes: {left_open} verdicts")
    print(f"{measurements} measurements, {different} disagreements")
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
