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
# # Raft elections: reproducing the published experiments
#
# A swarm's managers use Raft, and can make no decisions while they have no leader. Several papers have measured or
# simulated how long an election takes. This notebook repeats their experiments with the same Raft code, network and
# disk that a simulated swarm uses, and plots the results over the published ones.
#
# You will learn to:
#
# * explain why election timeouts are random, and how wide their range should be,
# * estimate how often votes are split, and how much time that costs,
# * tell which Raft variants keep working when servers are only partly connected, and how SwarmKit's variant behaves,
# * run a scenario with many seeds and take your own measurements.
#
# Each experiment is also available as a command. For example, `swarmsim experiment V4` makes the full number of runs,
# which takes a few minutes, and prints the results next to the published ones. This notebook uses fewer runs, so its
# curves have visible steps and their tails are imprecise.

# %%
from pathlib import Path

import swarmsim
from swarmsim.tools.experiments import EXPERIMENTS

RUNS = 150  # runs per curve, unless a cell sets its own number

for name, experiment in EXPERIMENTS.items():
    if name.startswith("V"):  # the others are about gossip
        print(f"{name}  {experiment.title}")

# %% [markdown]
# ## One election
#
# The scenario has five servers that run only Raft (`only: raft`), with election timeouts of 150 to 300 ms. It sets
# the network and disk delays, and crashes the leader.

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
# `m1` crashes, but its followers cannot know that. The first follower whose timeout expires becomes a **candidate**
# for the next term and asks for votes. `m4` and `m5` cannot win, because their logs are shorter and servers with a
# longer log refuse to vote for them. A candidate becomes the **leader** once it has votes from a majority of all five
# servers, counting the crashed one. Each server writes its vote to disk before it replies.
#
# A sequence diagram shows the messages of this election. A message that does not arrive ends in a cross.

# %%
from swarmsim.analysis import plots

elected = next(r.at for r in result.trace.of(BecameLeader) if r.at > crash)
plots.messages(result, "raft", start=crash / 1e6, end=elected / 1e6)

# %% [markdown]
# ## Many elections
#
# One election says little about typical behaviour, so we need a distribution. `sweep` runs a scenario with many seeds
# on all CPU cores and measures each run. Here it measures the time from the crash until a follower receives a message
# from the new leader.

# %%
from functools import partial

from swarmsim import Span, sweep
from swarmsim.tools.experiments.figure_16 import has_leader
from swarmsim.tools.sweep.distributions import quantile

measure = partial(Span, HostCrashed, BecameFollower, has_leader)
times = sorted(sweep(scenario, range(1, RUNS + 1), measure))

for p in (0.1, 0.5, 0.9, 0.99):
    print(f"{100 * p:3.0f} % of the crashes: a new leader within {quantile(times, p) / 1000:.0f} ms")

# %% [markdown]
# **Predict before you continue.** The servers pick their timeouts between 150 and 300 ms. Suppose that they pick them
# between 150 and 155 ms instead, so that the first timeout expires after at most 155 ms. Is the time without a leader
# shorter?
#
# ## Figure 16 of the Raft paper
#
# The authors of Raft tested this on five real servers, with a thousand crashes for each range. In the plot, lines are
# the simulation and points are quantiles of their measurements. The axes are the same as in their figure.

# %%
from swarmsim.analysis.plots.style import (
    BLACK,
    BLUE,
    GREEN,
    INK,
    ORANGE,
    PALE,
    PURPLE,
    SKY,
    SOFT,
    VERMILLION,
    Picture,
    styled,
)
from swarmsim.tools.experiments import figure_16
from swarmsim.tools.experiments.published_quantiles import QUANTILES

COLOURS = (BLACK, VERMILLION, BLUE, GREEN, ORANGE, PURPLE, SKY)
MARKERS = ("o", "s", "^", "D", "v", "P", "X")
LEGEND = "lines: simulated\npoints: published"


def plot_distribution(axes, values, colour, **style):
    """Plot the cumulative distribution of the values, in percent."""
    values = sorted(values)
    percentages = [100 * (i + 1) / len(values) for i in range(len(values))]
    axes.plot(values, percentages, drawstyle="steps-post", color=colour, linewidth=1.4, **style)


def plot_published(axes, quantiles, colour, marker):
    """Plot the published quantiles, except the two extremes. The simulated curve should pass through them."""
    points = [(x, 100 * p) for p, x in zip(QUANTILES, quantiles.values, strict=True) if 0 < p < 1]
    style = {"markerfacecolor": colour, "markeredgecolor": INK, "markeredgewidth": 0.6, "markersize": 5}
    axes.plot(*zip(*points, strict=True), linestyle="", marker=marker, **style, zorder=3)


def use_percent_axis(axes, label="cumulative percent"):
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
    figure.alt_text = "Figure 16 of the Raft paper: our curves through the published quantiles"
    above, below = figure.subplots(2, 1)
    for axes, curves in ((above, TOP), (below, BOTTOM)):
        for timeouts, colour, marker in zip(curves, COLOURS, MARKERS, strict=False):
            colour, marker = (PURPLE, "P") if timeouts == "150-300" else (colour, marker)  # shown in both panels
            if timeouts != figure_16.TIED:  # these simulated elections never end; see below
                plot_distribution(axes, experiment.times(samples, timeouts), colour)
            plot_published(axes, figure_16.PUBLISHED[timeouts], colour, marker)
            line = "" if timeouts == figure_16.TIED else "-"
            axes.plot([], [], color=colour, marker=marker, linestyle=line, markeredgecolor=INK, label=f"{timeouts} ms")
        use_percent_axis(axes)
        axes.set_xlabel("time without leader (ms)")
    above.set_xscale("log")
    above.set_xlim(80, 200_000)
    above.set_xticks([100, 1000, 10_000, 100_000], ["100", "1,000", "10,000", "100,000"])
    above.legend(frameon=False, title=f"election timeouts\n{LEGEND}", loc="lower left", bbox_to_anchor=(0.5, 0))
    above.text(45_000, 14, "150-150: no simulated run\nhad a leader in a minute", va="center", color=SOFT)
    below.set_xlim(0, 450)
    below.legend(frameon=False, title=f"election timeouts\n{LEGEND}", loc="lower right")
    figure.subplots_adjust(left=0.09, right=0.96, top=0.98, bottom=0.08, hspace=0.28)
    return figure


draw_figure_16()

# %%
print(experiment.table(samples))

# %% [markdown]
# **A narrow range is much slower.** With 150 to 155 ms, the servers time out almost together and each votes for
# itself, so none wins. The vote is *split*, and all of them have to wait for another timeout. A little randomness helps
# a lot: with a range of 50 ms, the worst of a thousand crashes took half a second. With no randomness (150-150), a
# cluster can be without a leader for a minute.
#
# How meaningful is the agreement? The paper gives only the combined delay of network and disk, so the simulation's
# latency and fsync ranges were **fitted** to these curves. With just those two ranges, eight medians agree to within
# a few percent, which suggests that the *mechanism* is right. The two curves that do not agree are 150-150 and
# 150-151, where the timeouts differ by less than a millisecond. Real clocks jitter, which breaks such ties, but
# simulated clocks do not. In the simulation, 150-151 takes twice as long, and 150-150 has no curve because no run
# elected a leader within a minute.
#
# ## How often is a vote split?
#
# Ongaro's thesis gives a formula. It assumes a fixed latency $l$, expressed as a fraction of the timeout range. The
# vote is split if enough servers time out within $l$ of each other, because each of them votes for itself before it
# receives a request from the others.

# %%
from swarmsim.tools.experiments import split_votes
from swarmsim.tools.sweep.distributions import deviation_of_share

experiment = EXPERIMENTS["V1"]
GROUPS = ((9, 4), (5, 2), (3, 1), (5, 1), (7, 1))  # servers, failed

runs = 300
cells = [cell for cell in split_votes.CELLS if (cell.servers, cell.failed) in GROUPS]
samples = experiment.samples(runs, only=[cell.name for cell in cells])


@styled
def draw_split_votes():
    figure = Picture(figsize=(9.6, 4.4), dpi=100)
    figure.alt_text = "How often votes are split: the formula, and what was simulated"
    axes = figure.add_axes((0.09, 0.12, 0.89, 0.85))
    latencies = [i / 200 for i in range(1, 61)]
    for (servers, failed), colour, marker in zip(GROUPS, COLOURS, MARKERS, strict=False):
        chances = [100 * split_votes.split_chance(servers, servers - failed, x) for x in latencies]
        axes.plot(latencies, chances, color=colour, linewidth=1.2)
        for cell in cells:
            if (cell.servers, cell.failed) == (servers, failed):
                fraction = split_votes.split_share(samples[cell.name])
                error = 100 * 2 * deviation_of_share(fraction, runs)
                style = {"markerfacecolor": colour, "markeredgecolor": INK, "markersize": 6, "capsize": 3}
                axes.errorbar(cell.low, 100 * fraction, error, fmt=marker, ecolor=colour, **style, zorder=3)
        label = f"{servers} servers, {failed} failed"
        axes.plot([], [], color=colour, marker=marker, markeredgecolor=INK, label=label)
    use_percent_axis(axes, "elections with a split vote")
    axes.set_xlim(0, 0.3)
    axes.set_xlabel("latency, as a fraction of the timeout range")
    axes.legend(frameon=False, loc="upper left", title="lines: the formula, points: simulated")
    return figure


draw_split_votes()

# %% [markdown]
# Lines are the formula and points are the simulation. The error bars show two standard deviations for this small
# number of runs. The practical advice is to **make the timeout range at least ten times the latency**. An election
# then rarely needs a second term, unless the remaining servers are only just a majority.
#
# ## Elections over a WAN
#
# The thesis also studies a wide-area network, with a one-way latency of 30 to 40 ms and timeouts of 300 to 600 ms.
# The vertical lines are the published means.

# %%
from statistics import fmean

from swarmsim.tools.experiments import wan

experiment = EXPERIMENTS["V2"]
samples = experiment.samples(RUNS)


@styled
def draw_wan():
    figure = Picture(figsize=(9.6, 3.6), dpi=100)
    figure.alt_text = "Elections over a WAN: our curves and means, and the published means"
    for axes, different in zip(figure.subplots(1, 2, sharey=True), (False, True), strict=True):
        for p in wan.PUBLISHED:
            if p.different == different:
                colour, style = (BLUE, GREEN, VERMILLION)[p.failed], ("-", "--", "-.")[p.failed]
                simulated = [e.took / 1000 for e in samples[p.name]]
                label = f"{p.failed} failed: {fmean(simulated):.0f}/{p.mean} ms"
                plot_distribution(axes, simulated, colour, linestyle=style, label=label)
                axes.axvline(p.mean, color=colour, linestyle=style, linewidth=0.8)
        use_percent_axis(axes, "cumulative percent" if not different else "")
        axes.set_xlim(300, 1500)
        axes.set_xlabel("election time (ms)")
        axes.legend(frameon=False, loc="lower right", title="mean, ours/theirs (the vertical line)")
        axes.set_title("logs all differ" if different else "all logs alike", loc="left", size=9, weight="bold")
    figure.subplots_adjust(left=0.09, right=0.98, top=0.92, bottom=0.14, wspace=0.06)
    return figure


draw_wan()

# %% [markdown]
# ## Raft Refloated: how soon should a candidate retry?
#
# Howard and others reproduced Figure 16 in their own simulator. They asked whether a *candidate* should use a shorter
# timeout than a follower, since it already knows that there is no leader. They tested three variants: `fixed` (a
# candidate's timeout is 23 to 46 ms), `expo` (its timeout doubles each time a majority rejects it) and `combo`
# (both).
#
# **Predict:** does this matter more for timeouts of 150 to 155 ms, or of 150 to 200 ms?

# %%
from swarmsim.tools.experiments import refloated

experiment = EXPERIMENTS["V3"]
PANELS = ("150-155", "150-200")
curves = [refloated.name(variant, timeouts) for timeouts in PANELS for variant in refloated.VARIANTS]
samples = experiment.samples(RUNS, only=curves)


@styled
def draw_refloated():
    figure = Picture(figsize=(9.6, 3.6), dpi=100)
    figure.alt_text = "Raft Refloated: four ways to be a candidate, our curves through the published quantiles"
    for axes, timeouts in zip(figure.subplots(1, 2, sharey=True), PANELS, strict=True):
        for variant, colour, marker in zip(refloated.VARIANTS, COLOURS, MARKERS, strict=False):
            plot_distribution(axes, experiment.times(samples, variant, timeouts), colour)
            plot_published(axes, refloated.PUBLISHED[variant][timeouts], colour, marker)
            axes.plot([], [], color=colour, marker=marker, markeredgecolor=INK, label=variant)
        use_percent_axis(axes, "cumulative percent" if timeouts == PANELS[0] else "")
        axes.set_xlim(75, 1200 if timeouts == PANELS[0] else 400)
        axes.set_xlabel("time to elect a leader (ms)")
        axes.legend(frameon=False, loc="lower right", title=LEGEND)
        axes.set_title(f"timeouts {timeouts} ms", loc="left", size=9, weight="bold")
    figure.subplots_adjust(left=0.09, right=0.98, top=0.92, bottom=0.14, wspace=0.06)
    return figure


draw_refloated()

# %% [markdown]
# Retrying sooner helps a lot when votes are often split, and makes no difference otherwise. The experiment also shows
# how much the set-up matters. With timeouts of 150 to 155 ms, the *same* algorithm has a median of 290 ms in the Raft
# paper and 460 ms here, because the latency distribution differs and four servers can win instead of two.
#
# ## Partial connectivity
#
# So far, every server was either fully connected or dead. In November 2020, a switch at Cloudflare failed in a
# different way: one of three etcd servers could not reach the leader, while the third could reach both. etcd uses
# Raft, and the incident lasted six hours. Which variants of Raft keep working in such a state? There are two relevant
# extensions:
#
# * **PreVote**: a server checks whether it could win an election before it increases its term.
# * **CheckQuorum**: a leader steps down if it gets no replies from a majority. etcd combines this with a *lease*: a
#   server that is in contact with a leader ignores vote requests.

# %%
from math import cos, pi, sin

from matplotlib.patches import Rectangle

from swarmsim.tools.experiments import partial_connectivity as partial

experiment = EXPERIMENTS["V5"]
samples = experiment.samples(1)

VERDICT_COLOURS = {
    partial.STABLE: GREEN,
    partial.RECOVERS: SKY,
    partial.LIVELOCK: ORANGE,
    partial.DEADLOCK: VERMILLION,
    partial.NO_LEADER: PALE,
}
HEADINGS = {"with lease": "CheckQuorum\nwith lease", "both": "PreVote and\nCheckQuorum"}


def draw_topology(axes, x, y, topology):
    """Draw the remaining links. A square is the old leader, a pale server is behind, and an empty one is off."""
    scenario = partial.template(partial.TOPOLOGIES[topology])
    names, links = sorted(scenario.managers), partial.links_left(scenario)
    leader, turn = scenario.managers[0], 2 * pi / len(names)
    running = {leader, *(name for link in links for name in link)}
    places = {n: (x + 0.27 * sin(i * turn), y + 0.30 * cos(i * turn)) for i, n in enumerate(names)}
    for a, b in links:
        axes.plot(*zip(places[a], places[b], strict=True), color=SOFT, linewidth=1.2, zorder=1)
    for name, place in places.items():
        fill = "white" if name not in running else SKY if name in scenario.behind else BLUE
        style = {"facecolor": fill, "edgecolor": INK, "linewidth": 0.8}
        axes.scatter(*place, s=110, marker="s" if name == leader else "o", **style, zorder=2)
        colour = "white" if fill == BLUE else INK
        axes.text(*place, name[1:], color=colour, ha="center", va="center_baseline", size=7, zorder=3)


@styled
def draw_matrix():
    figure = Picture(figsize=(9.6, 6.4), dpi=100)
    figure.alt_text = "Which variants of Raft stay live in which topology"
    axes = figure.add_axes((0.01, 0.01, 0.98, 0.98))
    for row, topology in enumerate(partial.TOPOLOGIES):
        axes.text(0.02, row, topology, va="center", weight="bold")
        draw_topology(axes, 1.35, row, topology)
        for column, variant in enumerate(partial.VARIANTS):
            (outcome,) = samples[f"{topology}, {variant}"]
            left, plural = 1.9 + column, "s" if outcome.elected != 1 else ""
            box = Rectangle((left, row - 0.45), 0.94, 0.9, facecolor=VERDICT_COLOURS[outcome.verdict], alpha=0.55)
            axes.add_patch(box)
            detail = f"\n{outcome.elected} leader{plural}" if outcome.elected else ""
            axes.text(left + 0.47, row, outcome.verdict + detail, ha="center", va="center")
    for column, variant in enumerate(partial.VARIANTS):
        axes.text(2.37 + column, -0.53, HEADINGS.get(variant, variant), ha="center", weight="bold")
    axes.text(1.35, -0.53, "links left", ha="center", weight="bold")
    axes.set(xlim=(0, 7.9), ylim=(5.5, -0.85))
    axes.axis("off")
    return figure


draw_matrix()

# %%
for demand in experiment.table(samples).demands:
    print("PASS" if demand.held else "FAIL", demand.text)

# %% [markdown]
# In the diagrams, a square is the server that was the leader before the links failed. Server 5 in HA-2 is off, and
# the pale servers in the last row lack a log entry that the others have. Each cell shows the state of the cluster
# after one minute, and how many leaders it elected in that time.
#
# In a *livelock*, one leader after another is elected and then deposed. In a *deadlock*, a leader that has lost its
# quorum keeps sending heartbeats, and the servers that receive them never start an election. Neither PreVote nor
# CheckQuorum is enough on its own. The two together work, and so does SwarmKit's choice, CheckQuorum with the lease.
# The exception is the last row, where nothing helps: the only server that can reach a majority lacks an entry that
# the others have, so they do not vote for it.
#
# This is what the start of a livelock looks like:

# %%
scenario = swarmsim.load("partial-cloudflare").but(duration="3s", expect=None)
result = swarmsim.run(scenario, seed=1)
plots.lanes(result.trace, end=3).figure

# %% [markdown]
# ## Failover in a swarm
#
# SwarmKit's Raft clock ticks once per second, and followers wait for 10 to 19 ticks. No parameter was fitted for this
# experiment. It uses swarmsim's default swarm, and compares it with twenty failovers that were recorded on a real
# cluster.

# %%
from swarmsim.tools.experiments import failover

experiment = EXPERIMENTS["V6"]
samples = experiment.samples(RUNS)


@styled
def draw_failover():
    figure = Picture(figsize=(9.6, 3.4), dpi=100)
    figure.alt_text = "A swarm's failover: our curve and twenty recorded times"
    axes = figure.add_axes((0.09, 0.16, 0.89, 0.81))
    for managers, colour, style in ((3, BLUE, "-"), (5, GREEN, "--"), (7, ORANGE, "-.")):
        simulated = experiment.times(samples, managers)
        plot_distribution(axes, simulated, colour, linestyle=style, label=f"simulated, {managers} managers")
    plot_distribution(axes, failover.RECORDED, VERMILLION, marker="o", markersize=4, label="recorded, 3 managers")
    use_percent_axis(axes)
    axes.set_xlim(0, 35)
    axes.set_xlabel("time without leader (s)")
    axes.legend(frameon=False, loc="lower right")
    return figure


draw_failover()

# %%
print(experiment.table(samples))

# %% [markdown]
# A failover takes at least eight seconds. The median is about twelve, and some take thirty. With only two managers
# left, a candidate needs the other one's vote, but that manager ignores the request until its own lease on the dead
# leader has expired. With five or seven managers, enough of the others are ready to vote sooner.
#
# ## Exercises
#
# 1. Make the disks slow with `fsync: 20ms..200ms`. Which of the timeout ranges in Figure 16 still work?
# 2. Give the leader's links a latency of 100 ms (`network: links`), with timeouts of 150 to 300 ms. How often does
#    the leader change in a minute, with and without PreVote?
# 3. On a WAN with a latency of 30 to 40 ms, how wide must the timeout range be to elect a leader within one second in
#    99% of crashes?
# 4. Until 2018, a swarm's default was `swarm: {election_tick: 3}`. How long did failovers take then? What is the
#    drawback of that setting?
#
# Next, see `swarmsim/tools/experiments` for the published numbers, `swarmsim/swarm/raft/dialects.py` for the
# differences between Raft implementations, and `docs/reference/scenario-keys.md#raft` for the `raft:` settings.
