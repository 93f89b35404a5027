"""Experiment V3: reproduces "Raft Refloated", with nine ranges of timeouts and four kinds of candidate timer.

See Howard, Schwarzkopf, Madhavapeddy and Crowcroft, "Raft Refloated: Do We Have Consensus?" (OSR 49(1), 2015). The
paper measures the time from a leader's crash to the next election. We simulate no crash: all five servers are alive,
four can win, and all timers start together, as if at the leader's last heartbeat. From each election's time we then
subtract the time between that heartbeat and the crash: a random value up to half the shortest timeout. Packets take
N(5, 3) ms, and times are truncated to whole milliseconds.

The variants differ in a candidate's timeout:

- `original`: the same range as a follower's.
- `fixed`: 23 to 46 ms.
- `expo`: a follower's timeout, doubled for each consecutive election that a majority refused.
- `combo`: both `fixed` and `expo`.

The authors' 27 curves with fewer or more servers that can win are omitted, because we have no quantiles for them.
"""

from collections.abc import Sequence
from statistics import NormalDist
from typing import Any, NamedTuple

from swarmsim.world.sim import rng
from ..sweep.distributions import deviation_of_share, fraction_below, fraction_up_to, quantile
from . import cold_start
from .base import ComparisonTable, Criterion, Curve, Experiment, Samples, template
from .published_quantiles import DISTANCE, PublishedQuantiles, head, row

CANDIDATE = "23ms..46ms"
VARIANTS: dict[str, dict[str, Any]] = {
    "original": {},
    "fixed": {"candidate": CANDIDATE},
    "expo": {"backoff": True},
    "combo": {"candidate": CANDIDATE, "backoff": True},
}

MAX_DISTANCE = 0.07  # the largest Kolmogorov-Smirnov distance that counts as a match
CHECKED_QUANTILES = (0.1, 0.5, 0.9)
TOLERANCE = 0.06  # the largest relative error of a checked quantile
SIGMAS = 3
SHOWN_QUANTILES = (0.1, 0.5, 0.9, 0.95)

#: github.com/heidi-ann/ocaml-raft-data: quantiles in milliseconds.
PUBLISHED: dict[str, dict[str, PublishedQuantiles]] = {
    "original": {
        "12-24": PublishedQuantiles(1000, (11, 13, 16, 17, 20, 28, 46, 64, 77, 114, 170), 36),
        "25-50": PublishedQuantiles(1000, (16, 22, 24, 26, 30, 34, 40, 65, 83, 118, 197), 40),
        "50-100": PublishedQuantiles(1000, (30, 34, 39, 43, 49, 57, 66, 75, 86, 181, 247), 61),
        "100-200": PublishedQuantiles(1000, (59, 65, 72, 78, 90, 106, 122, 139, 150, 222, 375), 108),
        "150-151": PublishedQuantiles(1000, (93, 243, 570, 745, 1164, 1780, 2663, 4031, 4817, 7049, 12182), 2117),
        "150-155": PublishedQuantiles(1000, (85, 95, 116, 147, 283, 460, 742, 1055, 1329, 1827, 2893), 567),
        "150-175": PublishedQuantiles(1000, (83, 88, 92, 97, 110, 131, 153, 269, 325, 563, 731), 154),
        "150-200": PublishedQuantiles(1000, (80, 88, 95, 101, 113, 132, 153, 167, 175, 330, 487), 138),
        "150-300": PublishedQuantiles(1000, (83, 92, 102, 111, 128, 150, 173, 194, 207, 235, 501), 152),
    },
    "fixed": {
        "12-24": PublishedQuantiles(1000, (11, 14, 16, 17, 20, 26, 54, 73, 90, 125, 151), 39),
        "25-50": PublishedQuantiles(1000, (19, 21, 24, 26, 30, 34, 41, 64, 78, 112, 177), 39),
        "50-100": PublishedQuantiles(1000, (31, 36, 41, 43, 50, 57, 65, 76, 85, 118, 166), 59),
        "100-200": PublishedQuantiles(1000, (58, 63, 71, 76, 88, 102, 117, 137, 146, 175, 194), 104),
        "150-151": PublishedQuantiles(1000, (86, 117, 126, 133, 151, 175, 198, 231, 310, 360, 497), 183),
        "150-155": PublishedQuantiles(1000, (84, 92, 114, 124, 142, 166, 192, 216, 281, 345, 491), 173),
        "150-175": PublishedQuantiles(1000, (84, 86, 92, 98, 113, 132, 152, 163, 179, 279, 337), 134),
        "150-200": PublishedQuantiles(1000, (83, 88, 94, 99, 112, 134, 152, 163, 171, 200, 318), 133),
        "150-300": PublishedQuantiles(1000, (88, 92, 103, 110, 126, 149, 172, 194, 211, 241, 279), 151),
    },
    "expo": {
        "12-24": PublishedQuantiles(1000, (12, 14, 16, 17, 20, 28, 46, 68, 82, 104, 167), 37),
        "25-50": PublishedQuantiles(1000, (18, 21, 24, 26, 29, 34, 40, 58, 78, 115, 171), 39),
        "50-100": PublishedQuantiles(1000, (32, 36, 39, 41, 48, 57, 65, 76, 87, 169, 272), 60),
        "100-200": PublishedQuantiles(1000, (55, 65, 70, 77, 89, 105, 120, 136, 147, 185, 470), 107),
        "150-151": PublishedQuantiles(1000, (93, 263, 543, 575, 847, 1181, 1619, 2653, 2980, 5060, 9586), 1424),
        "150-155": PublishedQuantiles(1000, (81, 95, 112, 135, 283, 457, 612, 882, 1004, 1335, 1771), 491),
        "150-175": PublishedQuantiles(1000, (82, 86, 92, 97, 111, 134, 155, 287, 317, 474, 796), 157),
        "150-200": PublishedQuantiles(1000, (84, 89, 95, 100, 113, 132, 152, 166, 177, 463, 666), 140),
        "150-300": PublishedQuantiles(1000, (84, 91, 101, 108, 127, 151, 175, 201, 212, 242, 468), 154),
    },
    "combo": {
        "12-24": PublishedQuantiles(1000, (11, 13, 15, 17, 20, 26, 53, 73, 89, 116, 194), 38),
        "25-50": PublishedQuantiles(1000, (19, 21, 24, 26, 30, 34, 40, 64, 78, 139, 194), 40),
        "50-100": PublishedQuantiles(1000, (33, 35, 40, 42, 48, 58, 66, 76, 82, 110, 140), 59),
        "100-200": PublishedQuantiles(1000, (60, 63, 71, 77, 89, 103, 119, 136, 147, 166, 259), 105),
        "150-151": PublishedQuantiles(1000, (90, 116, 123, 130, 152, 184, 233, 301, 332, 386, 443), 200),
        "150-155": PublishedQuantiles(1000, (83, 92, 115, 125, 143, 175, 215, 259, 304, 339, 483), 184),
        "150-175": PublishedQuantiles(1000, (83, 88, 95, 99, 112, 133, 152, 167, 193, 268, 332), 136),
        "150-200": PublishedQuantiles(1000, (85, 89, 95, 102, 113, 132, 152, 163, 172, 191, 265), 133),
        "150-300": PublishedQuantiles(1000, (84, 92, 102, 111, 129, 150, 173, 196, 212, 244, 277), 152),
    },
}


class QuantileCheck(NamedTuple):
    """The comparison of one of our quantiles with the published one."""

    text: str
    relative_error: float
    may_be_sampling_error: bool


def name(variant: str, timeouts: str) -> str:
    return f"{variant} {timeouts}"


class RaftRefloated(Experiment):
    id = "V3"
    title = "Raft Refloated: time to elect a leader (ms, ours/theirs)"
    source = "Howard and others, Raft Refloated: Do We Have Consensus? (OSR 49(1), 2015), and its raw data"
    runs = 1_000

    def _curves(self) -> list[Curve]:
        return [self._curve(variant, timeouts) for variant, ranges in PUBLISHED.items() for timeouts in ranges]

    def _curve(self, variant: str, timeouts: str) -> Curve:
        low, high = map(int, timeouts.split("-"))
        raft = {"election": f"{low}ms..{high}ms", "heartbeat": f"{low * 500}us", **VARIANTS[variant]}
        scenario = template("raft-refloated").but(cluster={"raft": raft}, expect=None, duration="10m")
        return Curve(name(variant, timeouts), scenario, cold_start.FirstElection)

    def times(self, samples: Samples, variant: str, timeouts: str) -> list[int]:
        """Return the sorted times as the paper defines them: whole milliseconds since the leader's crash."""
        random_source = rng.stream(1, "heartbeat", variant, timeouts)
        low, _ = map(int, timeouts.split("-"))
        heartbeat = low * 500  # microseconds
        elections = samples[name(variant, timeouts)]
        return sorted(int((election.took - random_source.random() * heartbeat) / 1000) for election in elections)

    def table(self, samples: Samples) -> ComparisonTable:
        rows, matches, checks, probabilities = [], [], [], []
        for variant, ranges in PUBLISHED.items():
            for timeouts, published in ranges.items():
                curve, times = name(variant, timeouts), self.times(samples, variant, timeouts)
                rows.append(row(curve, times, published, SHOWN_QUANTILES))
                matches.append(published.distance(times) < MAX_DISTANCE)
                for p in CHECKED_QUANTILES:
                    checks.append(_check_quantile(curve, times, published, p))
                    probabilities.append(outlier_probability(times, p, published.trials))
        outliers = [check for check in checks if check.relative_error > TOLERANCE]
        close = len(checks) - len(outliers)
        by_chance = all(check.may_be_sampling_error for check in outliers)
        criteria = (
            Criterion(f"all {len(matches)} curves within a distance of {MAX_DISTANCE}", all(matches)),
            Criterion(f"p10, p50 and p90 within {TOLERANCE:.0%}: {close} of {len(checks)}", not outliers),
            Criterion(f"the others are within the sampling error of a thousand trials ({SIGMAS} sigmas)", by_chance),
        )
        # Say how many outliers sampling error alone would cause, and then list the actual outliers.
        notes = (
            DISTANCE,
            f"in a sample of a thousand of our trials, on average {sum(probabilities):.1f} of the {len(checks)} "
            f"quantiles would differ from ours by more than {TOLERANCE:.0%}; in their data, these do:",
            *(f"  {check.text}" for check in outliers),
        )
        return ComparisonTable(self.title, head("variant, timeouts", SHOWN_QUANTILES), tuple(rows), criteria, notes)


def _check_quantile(curve: str, measured: Sequence[float], reference: PublishedQuantiles, p: float) -> QuantileCheck:
    value, published = quantile(measured, p), reference.at(p)
    sigmas = _sigmas(measured, published, p, reference.trials)
    text = f"{curve} p{p * 100:.0f}: {value:g} against {published:g}, {sigmas:.1f} sigmas"
    return QuantileCheck(text, abs(value / published - 1), sigmas <= SIGMAS)


def _sigmas(measured: Sequence[float], published: float, p: float, trials: int) -> float:
    """Return how many sigmas `published`, a whole millisecond, is from the `p` quantile of a sample of `trials`."""
    below, up_to = fraction_below(measured, published), fraction_up_to(measured, published)
    error = max(below - p, p - up_to, 0.0)
    variance = deviation_of_share(p, trials) ** 2 + deviation_of_share(p, len(measured)) ** 2
    return float(error / variance**0.5)


def outlier_probability(measured: Sequence[float], p: float, trials: int) -> float:
    """Return the probability that the `p` quantile of a sample of `trials` from `measured` is outside the tolerance.

    The quantile is too low if more than `p` of the sample is below the lower bound. It is too high if at most `p` of
    the sample is at or below the upper bound.
    """
    value, spread = quantile(measured, p), deviation_of_share(p, trials)
    below = fraction_below(measured, value / (1 + TOLERANCE))
    up_to = fraction_up_to(measured, value / (1 - TOLERANCE))
    return NormalDist(p, spread).cdf(below) + 1 - NormalDist(p, spread).cdf(up_to)
