"""Experiment V1: compares the rate of split votes with the formula in section 9.2 of Ongaro's thesis.

Suppose that s of n servers are available, timeouts are uniform over a range, and the latency is a fixed fraction of
that range. The first election is split if the first c = s - floor(n/2) + 1 servers time out within one latency.
"""

from collections.abc import Sequence
from math import comb
from typing import NamedTuple

from ..sweep.distributions import deviation_of_share
from . import cold_start
from .base import ComparisonTable, Criterion, Curve, Experiment, Samples, template

RANGE = 150_000  # the width of the range of timeouts, in microseconds
SIGMAS = 3


class Cell(NamedTuple):
    """One configuration. `low` and `high` bound the latency, as fractions of the timeout range."""

    servers: int
    failed: int
    low: float
    high: float

    @property
    def name(self) -> str:
        latency = f"{self.low:g}" if self.low == self.high else f"{self.low:g} to {self.high:g}"
        return f"{self.servers} servers, {self.failed} failed, latency {latency}"


def fixed(servers: int, failed: int, latency: float) -> Cell:
    return Cell(servers, failed, latency, latency)


#: The ten configurations that are compared with the formula, including those that the thesis mentions.
CELLS = (
    fixed(3, 1, 0.1),
    fixed(5, 1, 0.1),
    fixed(5, 1, 0.2),
    fixed(5, 2, 0.1),
    fixed(5, 2, 0.2),
    fixed(7, 1, 0.2),
    fixed(9, 2, 0.2),
    fixed(9, 3, 0.2),
    fixed(9, 4, 0.1),
    fixed(9, 4, 0.2),
)
#: Configurations with variable latency. The thesis reports "about 16 %" and "nearly 40 %" for them.
VARIED = {Cell(5, 1, 0.1, 0.2): 0.16, Cell(5, 2, 0.1, 0.2): 0.39}
VARIED_TOLERANCE = 0.02
VARIED_RUN_FRACTION = 0.5  # gives 10,000 runs, as in the thesis


def split_chance(servers: int, available: int, latency: float) -> float:
    """Return the probability that the first election has no winner, according to the formula."""
    c = available - servers // 2 + 1
    return sum(comb(available, k) * latency**k * (1 - latency) ** (available - k) for k in range(c - 1, available + 1))


class SplitVotes(Experiment):
    id = "V1"
    title = "How often an election is split: formula and simulation"
    source = "Ongaro, Consensus: Bridging Theory and Practice (2014), section 9.2"
    runs = 20_000

    def _curves(self) -> list[Curve]:
        return [self._curve(cell) for cell in (*CELLS, *VARIED)]

    def _curve(self, cell: Cell) -> Curve:
        latency = f"{round(cell.low * RANGE)}us..{round(cell.high * RANGE)}us"
        cluster = {"managers": cell.servers, "network": {"latency": latency}}
        timeline = cold_start.timeline(cold_start.last_servers(cell.servers, cell.failed))
        scenario = template("split-vote").but(cluster=cluster, timeline=timeline, expect=None)
        return Curve(cell.name, scenario, cold_start.FirstElection, VARIED_RUN_FRACTION if cell in VARIED else 1.0)

    def table(self, samples: Samples) -> ComparisonTable:
        rows, formula_matches, thesis_matches = [], [], []
        for cell in (*CELLS, *VARIED):
            runs, measured = len(samples[cell.name]), split_share(samples[cell.name])
            if cell in VARIED:
                published = VARIED[cell]
                thesis_matches.append(abs(measured - published) <= VARIED_TOLERANCE)
                comparison = f"~{published:.0%}", f"{measured - published:+.2%}", ""
            else:
                predicted = split_chance(cell.servers, cell.servers - cell.failed, cell.low)
                sigmas = (measured - predicted) / deviation_of_share(predicted, runs)
                formula_matches.append(abs(sigmas) <= SIGMAS)
                comparison = f"{predicted:.2%}", f"{measured - predicted:+.2%}", f"{sigmas:+.1f}"
            rows.append((cell.name, str(runs), f"{measured:.2%}", *comparison))
        criteria = (
            Criterion(f"all {len(CELLS)} cells within {SIGMAS} sigmas of the formula", all(formula_matches)),
            Criterion("with variable latency, within 2 points of the value in the thesis", all(thesis_matches)),
        )
        head = ("servers, failures, latency in ranges", "runs", "ours", "theirs", "off by", "sigmas")
        return ComparisonTable(self.title, head, tuple(rows), criteria)


def split_share(elections: Sequence[cold_start.ElectionResult]) -> float:
    """Return the fraction of the elections in which the first vote was split."""
    return sum(e.terms > 1 for e in elections) / len(elections)
