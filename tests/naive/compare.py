"""Compares swarmsim's answers with those of the naive judge (docs/checks.md#how-the-checks-are-tested).

python -m tests.naive.compare 1..2000      # counts the answers, and lists the disagreements
python -m tests.naive.compare 17           # also prints the scenario of that seed
"""

from __future__ import annotations

import json
import sys
from collections import Counter
from math import isnan
from typing import NamedTuple

import swarmsim
from swarmsim.history.metrics import METRICS

from . import judge, outages
from .expectations import expectations
from .sampler import observe
from .scenarios import Words, scenario


class Answer(NamedTuple):
    question: str
    product: object
    naive: object
    remark: str = ""


def case(seed: int) -> Words:
    """A generated scenario with its expectations."""
    words = scenario(seed)
    return words | {"expect": expectations(words, observe(words)[1])}


def answers(seed: int) -> list[Answer]:
    words = scenario(seed)
    seen = observe(words)[1]
    words["expect"] = expectations(words, seen)
    if "stop_at" in words:
        result = swarmsim.run(swarmsim.Scenario(**words), gossip=seed % 4 == 0)
    else:  # the expectations decide when the run ends
        result, seen = observe(words)
    found = []
    for expect, verdict in zip(words["expect"], result.verdicts, strict=False):
        found.append(Answer(verdict.name, str(verdict.state), judge.verdict(expect, seen), verdict.seen))
    for service in sorted(words["services"].keys() - {"job"}):
        for name, naive in outages.measures(service, seen).items():
            value = METRICS[name].read(result.history, [service]).value
            product = None if isnan(value) else round(value * 1e6)
            found.append(Answer(f"{service} {name} in microseconds", product, naive))
    return found


def disagreements(seed: int, found: list[Answer]) -> list[str]:
    return [
        f"{one.question}: swarmsim says {one.product} ({one.remark}), the naive judge {one.naive}\n"
        f"  again: python -m tests.naive.compare {seed}"
        for one in found
        if one.product != one.naive
    ]


def main(seeds: str) -> int:
    first, _, last = seeds.partition("..")
    counts: Counter[str] = Counter()
    for seed in range(int(first), int(last or first) + 1):
        if not last:
            print(json.dumps(case(seed)))
        found = answers(seed)
        counts.update(str(one.naive) if isinstance(one.naive, str) else "measurements" for one in found)
        for line in disagreements(seed, found):
            counts["disagreements"] += 1
            print(line, flush=True)
    print(", ".join(f"{counts[key]} {key}" for key in ("PASS", "FAIL", "UNKNOWN", "measurements", "disagreements")))
    return 1 if counts["disagreements"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
