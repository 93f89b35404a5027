# ---
# jupyter:
#   jupytext:
#     text_representation:
#       extension: .py
#       format_name: percent
#   kernelspec:
#     display_name: Python 3 (ipykernel)
#     language: python
#     name: python3
# ---

# %% [markdown]
# # Raft elections: the published experiments, done again
#
# A swarm's managers agree by Raft, and while they have no leader, nothing is decided. How long that lasts has been
# measured and simulated by others, and their numbers are public. This notebook does their experiments again, with the
# very Raft member, network and disk that a simulated swarm runs on, and lays our curves over their numbers.
#
# Afterwards you will be able to
#
# * say what randomised election timeouts are for, and how wide their range should be,
# * say how often votes are split, and what that costs,
# * tell which variants of Raft stay live when servers are only partly connected, and what SwarmKit's choice means,
# * run a scenario under a thousand seeds and measure what you like.
#
# Each experiment is also one command: `swarmsim experiment V4` prints its table, ours beside theirs, with all the runs
# that it takes, in some minutes. Here we make do with few runs for each curve, so our curves have steps, and what is
# rare is rough.

# %%
from pathlib import Path

import swarmsim
from swarmsim.explore.experiments import EXPERIMENTS

RUNS = 150  # of each curve, where nothing else is said

for name, experiment in EXPERIMENTS.items():
    if name.startswith("V"):  # the others are about gossip
        print(f"{name}  {experiment.title}")

# %% [markdown]
# ## One election
#
# A scenario sets everything up: five servers that run Raft and nothing else (`only: raft`), timeouts of 150 to 300 ms,
# a network, disks, and a leader that crashes.

# %%
scenario = swarmsim.load("raft-figure-16")
print(Path(scenario.file).read_text())

# %%
from swarmsim.trace.events import BecameCandidate, BecameFollower, BecameLeader, HostCrashed, VoteGranted

result = swarmsim.run(scenario, seed=7)
crash = next(r.at for r in result.trace.of(HostCrashed))

for recorded in result.trace.of(HostCrashed, BecameCandidate, VoteGranted, BecameLeader, BecameFollower):
    event, after = recorded.event, recorded.at - crash
    if 0 <= after <= 400_000:
        facts = [f"{key} {value}" for key, value in event._asdict().items() if value != "" and key != "node"]
        print(f"{after / 1000:7.2f} ms  {event.node}  {type(event).__name__:<15}  {', '.join(facts)}")

# %% [markdown]
# `m1` crashes, and its followers cannot know. The first whose timeout runs out becomes a **candidate** of the next term
# and asks for votes. `m4` and `m5` have shorter logs, so they cannot win: whoever has the longer log refuses. The
# winner is a **leader** as soon as a majority of all five, the dead one counted, has given it its vote, *durably*: each
# vote is written to a disk before it is told.
#
# ## Many elections
#
# One election is a story; what we want is a distribution. `sweep` runs a scenario under many seeds on all processors
# and measures each run. The measure here: from the crash to the moment at which a follower hears the new leader.

# %%
from functools import partial

from swarmsim.explore import Span, sweep
from swarmsim.explore.distributions import quantile
from swarmsim.explore.experiments.figure_16 import hears_leader

measure = partial(Span, HostCrashed, BecameFollower, hears_leader)
times = sorted(sweep(scenario, range(1, RUNS + 1), measure))

for p in (0.1, 0.5, 0.9, 0.99):
    print(f"{100 * p:3.0f} % of the crashes: a new leader within {quantile(times, p) / 1000:.0f} ms")

# %% [markdown]
# **Predict before you go on.** All servers draw their timeouts from 150 to 300 ms. What happens to the time without a
# leader if they draw from 150 to 155 ms? It cannot take longer than 155 ms until the first one times out, so is it
# shorter?
#
# ## Figure 16 of the Raft paper
#
# The authors asked the same, on five real servers, a thousand crashes for each range. Lines are ours, points are the
# quantiles of their measurements, on the axes of their figure.

# %%
from swarmsim.explore.experiments import figure_16
from swarmsim.explore.experiments.published_quantiles import QUANTILES
from swarmsim.plots.style import BLACK, BLUE, GREEN, INK, ORANGE, PALE, PURPLE, SKY, SOFT, VERMILLION, Picture, styled

COLOURS = (BLACK, VERMILLION, BLUE, GREEN, ORANGE, PURPLE, SKY)
SIGNS = ("o", "s", "^", "D", "v", "P", "X")
LEGEND = "lines: ours, points: theirs"


def distribution(axes, values, colour, **look):
    """What share of the runs took at most so long, in percent."""
    values = sorted(values)
    shares = [100 * (i + 1) / len(values) for i in range(len(values))]
    axes.plot(values, shares, drawstyle="steps-post", color=colour, linewidth=1.4, **look)


def published(axes, of, colour, sign):
    """The published quantiles, without the two extremes: the points that our curve should go through."""
    points = [(x, 100 * p) for p, x in zip(QUANTILES, of.values, strict=True) if 0 < p < 1]
    look = {"markerfacecolor": colour, "markeredgecolor": INK, "markeredgewidth": 0.6, "markersize": 5}
    axes.plot(*zip(*points, strict=True), linestyle="", marker=sign, **look, zorder=3)


def percent(axes, label="cumulative percent"):
    axes.set_ylim(0, 100)
    axes.set_yticks(range(0, 101, 20), [f"{y}%" for y in range(0, 101, 20)])
    axes.set_ylabel(label)
    axes.grid(color=PALE, linewidth=0.6)


# %%
TOP = ("150-150", "150-151", "150-155", "150-175", "150-200", "150-300")
BOTTOM = ("12-24", "25-50", "50-100", "100-200", "150-300")

experiment = EXPERIMENTS["V4"]
samples = experiment.samples(RUNS)


@styled
def draw_figure_16():
    figure = Picture(figsize=(9.6, 7.2), dpi=100)
    figure.said = "Figure 16 of the Raft paper: our curves through the published quantiles"
    above, below = figure.subplots(2, 1)
    for axes, curves in ((above, TOP), (below, BOTTOM)):
        for timeouts, colour, sign in zip(curves, COLOURS, SIGNS, strict=False):
            colour, sign = (PURPLE, "P") if timeouts == "150-300" else (colour, sign)  # the curve that is in both
            if timeouts != figure_16.TIED:  # ours last for ever: see below
                distribution(axes, experiment.times(samples, timeouts), colour)
            published(axes, figure_16.PUBLISHED[timeouts], colour, sign)
            line = "" if timeouts == figure_16.TIED else "-"
            axes.plot([], [], color=colour, marker=sign, linestyle=line, markeredgecolor=INK, label=f"{timeouts} ms")
        percent(axes)
        axes.set_xlabel("time without leader (ms)")
    above.set_xscale("log")
    above.set_xlim(80, 200_000)
    above.set_xticks([100, 1000, 10_000, 100_000], ["100", "1,000", "10,000", "100,000"])
    above.legend(frameon=False, title=f"election timeouts\n{LEGEND}", loc="lower left", bbox_to_anchor=(0.5, 0))
    above.text(45_000, 14, "150-150: ours elected\nnobody in a minute", va="center", color=SOFT)
    below.set_xlim(0, 450)
    below.legend(frameon=False, title=f"election timeouts\n{LEGEND}", loc="lower right")
    figure.subplots_adjust(left=0.09, right=0.96, top=0.98, bottom=0.08, hspace=0.28)
    return figure


draw_figure_16()

# %%
print(experiment.table(samples))

# %% [markdown]
# **A narrow range is slower, by far.** With 150 to 155 ms the servers time out almost together, each votes for itself,
# and nobody wins: the vote is *split*, and all must wait for another timeout. A little randomness goes a long way:
# with 50 ms of it the worst of a thousand crashes took half a second. With none at all (150-150) a group can be
# without a leader for a minute.
#
# What to make of the agreement? The paper says what the network and the disks take only together, so two ranges here
# (latency, fsync) were **fitted** to these curves. Eight medians that agree to a few percent then say that the
# *mechanism* is right. Where they do not agree is instructive, too: in 150-150 and 150-151 servers differ by less than
# a millisecond. Real clocks jitter, and that breaks ties. Ours do not: 150-151 takes twice as long, and 150-150 has no
# curve, for no leader was elected within a minute in any run.
#
# ## How often is a vote split?
#
# Ongaro's thesis has a formula. Servers whose timeouts are spread over a range, a fixed latency that is the share $l$
# of that range: the vote is split if the first $c$ servers time out within $l$ of each other, for each of them has
# voted for itself before it hears of another.

# %%
from swarmsim.explore.distributions import deviation_of_share
from swarmsim.explore.experiments import split_votes

experiment = EXPERIMENTS["V1"]
GROUPS = ((9, 4), (5, 2), (3, 1), (5, 1), (7, 1))  # servers, failed

runs = 300
cells = [cell for cell in split_votes.CELLS if (cell.servers, cell.failed) in GROUPS]
samples = experiment.samples(runs, only=[cell.name for cell in cells])


@styled
def draw_split_votes():
    figure = Picture(figsize=(9.6, 4.4), dpi=100)
    figure.said = "How often votes are split: the formula, and what was simulated"
    axes = figure.add_axes((0.09, 0.12, 0.89, 0.85))
    latencies = [i / 200 for i in range(1, 61)]
    for (servers, failed), colour, sign in zip(GROUPS, COLOURS, SIGNS, strict=False):
        chances = [100 * split_votes.split_chance(servers, servers - failed, x) for x in latencies]
        axes.plot(latencies, chances, color=colour, linewidth=1.2)
        for cell in cells:
            if (cell.servers, cell.failed) == (servers, failed):
                share = split_votes.split_share(samples[cell.name])
                bar = 100 * 2 * deviation_of_share(share, runs)
                look = {"markerfacecolor": colour, "markeredgecolor": INK, "markersize": 6, "capsize": 3}
                axes.errorbar(cell.low, 100 * share, bar, fmt=sign, ecolor=colour, **look, zorder=3)
        label = f"{servers} servers, {failed} failed"
        axes.plot([], [], color=colour, marker=sign, markeredgecolor=INK, label=label)
    percent(axes, "elections with a split vote")
    axes.set_xlim(0, 0.3)
    axes.set_xlabel("latency, as a share of the range of timeouts")
    axes.legend(frameon=False, loc="upper left", title="lines: the formula, points: ours")
    return figure


draw_split_votes()

# %% [markdown]
# Lines are the formula, points are what our servers did, and a bar is what chance may do to so few runs (two standard
# deviations). Read it as advice: **make the range at least ten times the
# latency**, and an election seldom needs a second term, unless you have just enough servers left for a majority.
#
# ## Across continents
#
# The thesis goes on to a wide-area network: 30 to 40 ms one way, timeouts from 300 to 600 ms. Vertical lines are the
# published means.

# %%
from swarmsim.explore.distributions import mean
from swarmsim.explore.experiments import wan

experiment = EXPERIMENTS["V2"]
samples = experiment.samples(RUNS)


@styled
def draw_wan():
    figure = Picture(figsize=(9.6, 3.6), dpi=100)
    figure.said = "Elections over a WAN: our curves and means, and the published means"
    for axes, different in zip(figure.subplots(1, 2, sharey=True), (False, True), strict=True):
        for p in wan.PUBLISHED:
            if p.different == different:
                colour, style = (BLUE, GREEN, VERMILLION)[p.failed], ("-", "--", "-.")[p.failed]
                ours = [e.took / 1000 for e in samples[p.name]]
                label = f"{p.failed} failed: {mean(ours):.0f}/{p.mean} ms"
                distribution(axes, ours, colour, linestyle=style, label=label)
                axes.axvline(p.mean, color=colour, linestyle=style, linewidth=0.8)
        percent(axes, "cumulative percent" if not different else "")
        axes.set_xlim(300, 1500)
        axes.set_xlabel("election time (ms)")
        axes.legend(frameon=False, loc="lower right", title="mean, ours/theirs (the vertical line)")
        axes.set_title("logs all differ" if different else "all logs alike", loc="left", size=9, weight="bold")
    figure.subplots_adjust(left=0.09, right=0.98, top=0.92, bottom=0.14, wspace=0.06)
    return figure


draw_wan()

# %% [markdown]
# ## Raft Refloated: what should a candidate do that did not win?
#
# Howard and others repeated Figure 16 in a simulator of their own, and asked whether a *candidate* should not wait for
# a shorter time than a follower: it knows already that there is no leader. Their variants: `fixed` (a candidate draws
# from 23 to 46 ms), `expo` (its timeout doubles each time that a majority refuses), `combo` (both).
#
# **Predict:** for which of these ranges does it matter?

# %%
from swarmsim.explore.experiments import refloated

experiment = EXPERIMENTS["V3"]
PANELS = ("150-155", "150-200")
curves = [refloated.name(variant, timeouts) for timeouts in PANELS for variant in refloated.VARIANTS]
samples = experiment.samples(RUNS, only=curves)


@styled
def draw_refloated():
    figure = Picture(figsize=(9.6, 3.6), dpi=100)
    figure.said = "Raft Refloated: four ways to be a candidate, our curves through the published quantiles"
    for axes, timeouts in zip(figure.subplots(1, 2, sharey=True), PANELS, strict=True):
        for variant, colour, sign in zip(refloated.VARIANTS, COLOURS, SIGNS, strict=False):
            distribution(axes, experiment.times(samples, variant, timeouts), colour)
            published(axes, refloated.PUBLISHED[variant][timeouts], colour, sign)
            axes.plot([], [], color=colour, marker=sign, markeredgecolor=INK, label=variant)
        percent(axes, "cumulative percent" if timeouts == PANELS[0] else "")
        axes.set_xlim(75, 1200 if timeouts == PANELS[0] else 400)
        axes.set_xlabel("time to elect a leader (ms)")
        axes.legend(frameon=False, loc="lower right", title=LEGEND)
        axes.set_title(f"timeouts {timeouts} ms", loc="left", size=9, weight="bold")
    figure.subplots_adjust(left=0.09, right=0.98, top=0.92, bottom=0.14, wspace=0.06)
    return figure


draw_refloated()

# %% [markdown]
# Where votes are often split, a candidate that tries again soon is a great help; where they are not, it changes
# nothing. The same experiment also shows how much hangs on details: the *same* algorithm takes 290 ms in the median of
# the Raft paper (150-155) and 460 ms here, because latency is distributed in another way and four servers can win
# instead of two.
#
# ## Partly connected
#
# So far everybody could talk to everybody, or was dead. In November 2020 a switch at Cloudflare failed in another way:
# one server of three could not reach the leader, and the third could reach both. etcd, which is Raft, hardly worked for
# six hours. Which variants of Raft stay live in such a state?
#
# * **PreVote**: ask whether you could win before you raise the term.
# * **CheckQuorum**: a leader that does not hear a majority steps down. etcd's comes with a *lease*: who hears a leader
#   does not help to depose it.

# %%
from math import cos, pi, sin

from matplotlib.patches import Rectangle

from swarmsim.explore.experiments import partial_connectivity as partial

experiment = EXPERIMENTS["V5"]
samples = experiment.samples(1)

FATES = {
    partial.STABLE: GREEN,
    partial.RECOVERS: SKY,
    partial.LIVELOCK: ORANGE,
    partial.DEADLOCK: VERMILLION,
    partial.NOBODY: PALE,
}
HEADS = {"with lease": "CheckQuorum\nwith lease", "both": "PreVote and\nCheckQuorum"}


def draw_topology(axes, x, y, topology):
    """The links that are left. Square: it led; pale: its log is shorter; empty: it is off."""
    scenario = partial.template(partial.TOPOLOGIES[topology])
    names, links = sorted(scenario.managers), partial.links_left(scenario)
    leader, turn = scenario.managers[0], 2 * pi / len(names)
    on = {leader, *(name for link in links for name in link)}
    places = {n: (x + 0.27 * sin(i * turn), y + 0.30 * cos(i * turn)) for i, n in enumerate(names)}
    for a, b in links:
        axes.plot(*zip(places[a], places[b], strict=True), color=SOFT, linewidth=1.2, zorder=1)
    for name, place in places.items():
        fill = "white" if name not in on else SKY if name in scenario.behind else BLUE
        look = {"facecolor": fill, "edgecolor": INK, "linewidth": 0.8}
        axes.scatter(*place, s=110, marker="s" if name == leader else "o", **look, zorder=2)
        colour = "white" if fill == BLUE else INK
        axes.text(*place, name[1:], color=colour, ha="center", va="center_baseline", size=7, zorder=3)


@styled
def draw_matrix():
    figure = Picture(figsize=(9.6, 6.4), dpi=100)
    figure.said = "Which variants of Raft stay live in which topology"
    axes = figure.add_axes((0.01, 0.01, 0.98, 0.98))
    for row, topology in enumerate(partial.TOPOLOGIES):
        axes.text(0.02, row, topology, va="center", weight="bold")
        draw_topology(axes, 1.35, row, topology)
        for column, variant in enumerate(partial.VARIANTS):
            (fate,) = samples[f"{topology}, {variant}"]
            left, elected = 1.9 + column, "s" if fate.elected != 1 else ""
            box = Rectangle((left, row - 0.45), 0.94, 0.9, facecolor=FATES[fate.verdict], alpha=0.55)
            axes.add_patch(box)
            told = f"\n{fate.elected} leader{elected}" if fate.elected else ""
            axes.text(left + 0.47, row, fate.verdict + told, ha="center", va="center")
    for column, variant in enumerate(partial.VARIANTS):
        axes.text(2.37 + column, -0.53, HEADS.get(variant, variant), ha="center", weight="bold")
    axes.text(1.35, -0.53, "links left", ha="center", weight="bold")
    axes.set(xlim=(0, 7.9), ylim=(5.5, -0.85))
    axes.axis("off")
    return figure


draw_matrix()

# %%
for demand in experiment.table(samples).demands:
    print("PASS" if demand.held else "FAIL", demand.text)

# %% [markdown]
# Squares led before the links were cut; 5 in HA-2 is off; the pale servers of the last row lack an entry that the
# others have. Told is how each group ended after a minute, and how many leaders it had elected in it.
#
# *Livelock*: leader after leader is elected and deposed again. *Deadlock*: a leader that has lost its quorum goes on
# calling, and whoever hears it does not stand for election. Neither PreVote nor CheckQuorum alone helps everywhere; the
# two together do, and so does what SwarmKit has, CheckQuorum with the lease. In the last row nothing helps: the only
# server that reaches a majority lacks an entry that others have, so nobody votes for it.
#
# This is how a livelock looks, a second of it:

# %%
from swarmsim import plots

scenario = swarmsim.load("partial-cloudflare").but(duration="3s", expect=None)
result = swarmsim.run(scenario, seed=1)
plots.lanes(result.trace, end=3).figure

# %% [markdown]
# ## And a swarm?
#
# SwarmKit's clock ticks once a second, and followers wait for 10 to 19 ticks. Nothing is fitted here: it is the default
# swarm of this project, and the recorded times are twenty failovers of a real cluster.

# %%
from swarmsim.explore.experiments import failover

experiment = EXPERIMENTS["V6"]
samples = experiment.samples(RUNS)


@styled
def draw_failover():
    figure = Picture(figsize=(9.6, 3.4), dpi=100)
    figure.said = "A swarm's failover: our curve and twenty recorded times"
    axes = figure.add_axes((0.09, 0.16, 0.89, 0.81))
    for managers, colour, style in ((3, BLUE, "-"), (5, GREEN, "--"), (7, ORANGE, "-.")):
        ours = experiment.times(samples, managers)
        distribution(axes, ours, colour, linestyle=style, label=f"simulated, {managers} managers")
    distribution(axes, failover.RECORDED, VERMILLION, marker="o", markersize=4, label="recorded, 3 managers")
    percent(axes)
    axes.set_xlim(0, 35)
    axes.set_xlabel("time without leader (s)")
    axes.legend(frameon=False, loc="lower right")
    return figure


draw_failover()

# %%
print(experiment.table(samples))

# %% [markdown]
# Eight seconds at least, twelve in half of the crashes, sometimes thirty: with two managers left both must vote, and
# the lease makes a follower that has heard the dead leader a moment later ignore the first candidate altogether. With
# five or seven managers one of the others is ready to vote sooner.
#
# ## Now you
#
# 1. What if the disks are slow, `fsync: 20ms..200ms`? Which of the timeouts of Figure 16 still work?
# 2. Give the leader a link of 100 ms to everybody (`network: links`) and timeouts of 150 to 300 ms. How often does it
#    lose its office in a minute, with and without PreVote?
# 3. How wide must the range be for a group over a WAN (30 to 40 ms) to elect a leader within a second in 99 % of the
#    crashes?
# 4. In a swarm, `swarm: {election_tick: 3}` was the default until 2018. How long were failovers then? What speaks
#    against it?
#
# Read next: `swarmsim/explore/experiments` for the published numbers, `swarmsim/raft/dialects.py` for where
# implementations of Raft differ, `docs/scenarios.md#raft` for `raft:`.
