"""Experiment V4: reproduces Figure 16 of the Raft paper, the time without a leader for ten ranges of timeouts.

See Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", section 9.3, measured on LogCabin.
There are five servers, and the heartbeat interval is half the shortest timeout. The leader crashes at a random time
between two heartbeats. Two of the four survivors cannot win, because their logs are shorter. As in the paper, the last
heartbeat reaches all of them at the same time. The time is measured until another server receives the new leader's
first heartbeat.

The raw data is in usableFormat.csv at github.com/heidi-ann/ocaml-raft-data.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from statistics import fmean
from typing import Any

from swarmsim.trace.events import BecameFollower, HostCrashed
from ..sweep.distributions import quantile
from ..sweep.measure import Span
from .base import ComparisonTable, Criterion, Curve, Experiment, Samples, template
from .published_quantiles import DISTANCE, PublishedQuantiles, head, row

MEDIAN_TOLERANCE = 0.10
TIED = "150-150"  # all timeouts are equal, so only latency and disk times can break a tie
TIED_MEDIAN = 5_000  # the lowest acceptable median in ms; our timers have no jitter, so a tie may last forever
TIED_LIMIT = 60_000  # ms after which a tied run is stopped
TIED_RUN_FRACTION = 0.02  # this curve gets fewer runs, because they are long
#: `NARROW` is the narrowest checked range of timeouts. Its median must be within `NARROW_MEDIAN`, in ms.
NARROW, NARROW_MEDIAN = "150-155", (250, 320)
#: The curves whose medians must match: all but the two that depend on the jitter of real clocks.
CHECKED_CURVES = ("150-155", "150-175", "150-200", "150-300", "12-24", "25-50", "50-100", "100-200")
SHOWN_QUANTILES = (0.1, 0.5, 0.9, 0.99)

#: In milliseconds, by the range of election timeouts.
PUBLISHED: dict[str, PublishedQuantiles] = {
    "150-150": PublishedQuantiles(
        100,
        (9865.4, 13818.2, 17401.7, 19971.5, 28494.6, 41108.8, 60673.0, 84945.7, 121435.6, 528011.7, 528011.7),
        54335.8,
    ),
    "150-151": PublishedQuantiles(
        1000, (86.2, 113.9, 287.2, 434.5, 736.5, 1198.7, 1943.5, 3132.3, 4007.3, 6012.8, 8231.6), 1535.8
    ),
    "150-155": PublishedQuantiles(
        1000, (85.3, 93.1, 106.4, 119.2, 154.5, 287.3, 434.8, 609.4, 763.8, 1242.3, 2142.9), 345.0
    ),
    "150-175": PublishedQuantiles(
        1000, (84.4, 89.5, 101.9, 106.8, 120.9, 141.1, 164.3, 291.2, 313.5, 466.8, 610.0), 163.7
    ),
    "150-200": PublishedQuantiles(
        1000, (87.1, 94.1, 104.4, 110.5, 124.9, 146.5, 166.7, 193.5, 296.3, 352.0, 512.5), 156.0
    ),
    "150-300": PublishedQuantiles(
        1000, (92.7, 103.3, 114.8, 124.7, 144.3, 171.3, 207.7, 244.3, 265.2, 414.6, 603.3), 180.7
    ),
    "12-24": PublishedQuantiles(1000, (15.3, 16.7, 18.5, 19.7, 24.4, 30.0, 42.1, 53.0, 66.8, 86.9, 151.7), 34.7),
    "25-50": PublishedQuantiles(1000, (24.0, 25.3, 28.9, 30.6, 35.4, 43.0, 52.5, 73.7, 83.1, 118.9, 276.3), 47.9),
    "50-100": PublishedQuantiles(1000, (37.1, 39.1, 44.1, 47.5, 56.1, 66.7, 79.5, 95.8, 119.8, 168.9, 253.3), 71.3),
    "100-200": PublishedQuantiles(
        1000, (65.7, 68.9, 77.7, 85.1, 100.1, 120.1, 145.3, 165.5, 182.5, 277.1, 335.2), 125.4
    ),
}


def has_leader(event: Any) -> bool:
    """Return whether a `BecameFollower` event names a leader."""
    return bool(event.leader)


class Figure16(Experiment):
    id = "V4"
    title = "Figure 16 of the Raft paper: time without a leader (ms, ours/theirs)"
    source = "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm, section 9.3"
    runs = 1_000

    def _curves(self) -> list[Curve]:
        return [self._curve(timeouts) for timeouts in PUBLISHED]

    def _curve(self, timeouts: str) -> Curve:
        low, high = (1000 * int(ms) for ms in timeouts.split("-"))
        heartbeat = low // 2
        scenario = template("raft-figure-16").but(
            cluster={"raft": {"election": f"{low}us..{high}us", "heartbeat": f"{heartbeat}us"}},
            timeline=[
                {"at": "0s", "partition": "m1", "direction": "in", "name": "deaf"},
                {"at": f"{2 * heartbeat}us..{3 * heartbeat - 1}us", "crash": "m1"},
            ],
            expect=None,
            duration=f"{TIED_LIMIT}ms" if timeouts == TIED else "1h",
        )
        measure = partial(Span, HostCrashed, BecameFollower, has_leader)
        return Curve(timeouts, scenario, measure, TIED_RUN_FRACTION if timeouts == TIED else 1.0)

    def times(self, samples: Samples, timeouts: str) -> list[float]:
        """Return the sorted times in milliseconds. An unbroken tie counts as `TIED_LIMIT`."""
        return sorted(TIED_LIMIT if elapsed is None else elapsed / 1000 for elapsed in samples[timeouts])

    def table(self, samples: Samples) -> ComparisonTable:
        measured = {timeouts: self.times(samples, timeouts) for timeouts in PUBLISHED}
        rows = [row(timeouts, times, PUBLISHED[timeouts], SHOWN_QUANTILES) for timeouts, times in measured.items()]
        return ComparisonTable(self.title, head("timeouts", SHOWN_QUANTILES), tuple(rows), _criteria(measured), NOTES)


NOTES = (
    f"{TIED} is stopped after {TIED_LIMIT // 1000} s: ideal clocks never break such a tie, whereas real "
    "clocks jitter. The 150-151 case lacks that jitter too.",
    "Latency (0.5 to 4 ms) and fsync time (0 to 2.5 ms) are fitted to these curves: two ranges for ten "
    "curves. The match therefore confirms the shapes, not the absolute latency: a vote and its two "
    "writes take 7 ms on average here and 15 ms in the paper. As in the paper's setup, the last "
    "heartbeat reaches all servers at the same time.",
    DISTANCE,
)


def _criteria(measured: Mapping[str, Sequence[float]]) -> tuple[Criterion, ...]:
    medians = {timeouts: quantile(times, 0.5) for timeouts, times in measured.items()}
    medians_match = all(abs(medians[t] / PUBLISHED[t].at(0.5) - 1) <= MEDIAN_TOLERANCE for t in CHECKED_CURVES)
    mean_matches = abs(fmean(measured["12-24"]) / 35 - 1) <= 0.1
    low, high = NARROW_MEDIAN
    return (
        Criterion(f"the medians of {len(CHECKED_CURVES)} curves within {MEDIAN_TOLERANCE:.0%}", medians_match),
        Criterion(f"{NARROW}: median from {low} to {high} ms", low <= medians[NARROW] <= high),
        Criterion(f"{TIED}: median above {TIED_MEDIAN / 1000:g} s", medians[TIED] > TIED_MEDIAN),
        Criterion("as stated in the paper: with 12-24 ms, the mean is 35 ms, within 10%", mean_matches),
    )
