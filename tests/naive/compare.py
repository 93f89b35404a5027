"""Compares swarmsim's answers with those of the naive judge (docs/checks.md#how-the-checks-are-tested).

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
from .expectations import expectations, recovery_expectations
from .sampler import observe
from .scenarios import Words
from .states import FAIL, PASS, UNKNOWN
from .variations import varied_scenario

FORMS = ("restored_within", "reached_within", "within")


class Answer(NamedTuple):
    question: str
    product: object
    naive: object
    remark: str = ""
    form: str = "measurements"


def case(seed: int, generate: Callable[[int], Words] = varied_scenario) -> Words:
    """A generated scenario with its expectations."""
    words = generate(seed)
    seen = observe(words)[1]
    return words | {"expect": expectations(words, seen) + recovery_expectations(words, seen)}


def answers(seed: int, generate: Callable[[int], Words] = varied_scenario) -> list[Answer]:
    words = generate(seed)
    seen = observe(words)[1]
    words["expect"] = expectations(words, seen) + recovery_expectations(words, seen)
    if "stop_at" in words:
        result = swarmsim.run(swarmsim.Scenario(**words), gossip=seed % 4 == 0)
    else:  # the expectations decide when the run ends
        result, seen = observe(words)
    found = []
    for expect, verdict in zip(words["expect"], result.verdicts, strict=False):
        found.append(Answer(verdict.name, str(verdict.state), judge.verdict(expect, seen), verdict.seen, _form(expect)))
    for service in sorted(words["services"].keys() - {"job"}):
        for name, naive in outages.measures(service, seen).items():
            value = METRICS[name].read(result.history, [service]).value
            product = None if isnan(value) else round(value * 1e6)
            found.append(Answer(f"{service} {name} in microseconds", product, naive))
    return found


def _form(expect: Words) -> str:
    form = next((form for form in FORMS if form in expect), "other expectations")
    if form != "restored_within":
        return form
    return f"{form}, {'leader' if 'leader' in expect else 'one service' if 'service' in expect else 'all services'}"


def disagreements(seed: int, found: list[Answer]) -> list[str]:
    return [
        f"{one.question}: swarmsim says {one.product} ({one.remark}), the naive judge {one.naive}\n"
        f"  again: python -m tests.naive.compare {seed}"
        for one in found
        if one.product != one.naive
    ]


def main(seeds: str) -> int:
    first, _, last = seeds.partition("..")
    counts: dict[str, Counter[object]] = defaultdict(Counter)
    different = 0
    for seed in range(int(first), int(last or first) + 1):
        if not last:
            print(json.dumps(case(seed)))
        found = answers(seed)
        for one in found:
            counts[one.form][one.naive] += 1
        for line in disagreements(seed, found):
            different += 1
            print(line, flush=True)
    measurements = counts.pop("measurements").total()
    for form in sorted(counts):
        print(f"{form}: " + ", ".join(f"{counts[form][state]} {state}" for state in (PASS, FAIL, UNKNOWN)))
    print(f"{measurements} measurements, {different} disagreements")
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
