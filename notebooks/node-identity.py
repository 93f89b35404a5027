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
# # Node identity: from join token to removal
#
# Nodes in a swarm do not trust each other's names or addresses. They trust **certificates**, which the managers sign.
# This notebook follows one host, `w1`, as it joins a swarm, changes its role and is removed.
#
# You will learn to explain:
#
# * what a join token proves, and to whom,
# * why a promoted node does not become a manager immediately, and in which order its role changes,
# * when a certificate is renewed, and what happens to a node that was removed.

# %%
import swarmsim

swarm = swarmsim.Cluster(managers=1, workers=4, bare=True, seed=1)
swarm.init_swarm("m1")
print(swarm.node_ls())

# %% [markdown]
# ## The join token
#
# `m1` has created a swarm: it generated a root certificate and used it to sign its own node certificate. The four
# other hosts are not in the swarm yet. To join, they need this token:

# %%
token = swarm.token_for("worker")
print(token)

# %% [markdown]
# The token has two parts, because both sides must authenticate each other. The first part is a fingerprint of the
# root certificate, which lets `w1` verify that it is talking to the right swarm. The second is a secret, which shows
# the swarm that `w1` is allowed to join. That is all that a worker or manager token proves, and `w1` needs it only
# once.

# %%
swarm.do("join", "w1")


def show(name):
    identity = swarm.nodes[name].identity
    start, end = (at / 86_400e6 for at in identity.valid)
    role = identity.role.name.lower()
    print(f"{identity.node_id}: a {role}, signed by {identity.issuer}, valid from day {start:.2f} to {end:.2f}")


show("w1")

# %% [markdown]
# The certificate is valid from an hour before it was signed, to allow for clock differences. A host whose clock is
# more than an hour behind cannot join.
#
# ## Promotion
#
# **Predict before you continue.** `docker node promote w1` returns immediately. Is `w1` a manager at that point?

# %%
promoted_at = swarm.now
swarm.promote("w1")
print(f"answered after {(swarm.now - promoted_at) * 1000:.0f} ms")
show("w1")

swarm.run_for("20s")
show("w1")
demoted_at = swarm.now
swarm.demote("w1")
swarm.run_for("20s")
show("w1")

# %% [markdown]
# The command only records the *desired* role. A node's role is kept in four places, which change one after the other:

# %%
from matplotlib.patches import Patch

from swarmsim.analysis.plots.style import BLUE, INK, PALE, Picture, styled
from swarmsim.api.states import NodeRole
from swarmsim.trace.events import MembershipChanged, NodeChanged, RoleTaken

PLACES = ("desired", "stored", "certificate", "Raft group")


def changes(node, since, until):
    """For each place, list when the role changed (in seconds after `since`) and whether it became manager."""
    history = {place: [] for place in PLACES}
    for recorded in swarm.trace.of(NodeChanged, RoleTaken, MembershipChanged):
        event, at = recorded.event, recorded.at / 1e6 - since
        if type(event) is NodeChanged and event.id == node:
            is_manager = {"desired": event.desired_role is NodeRole.MANAGER, "stored": event.role is NodeRole.MANAGER}
        elif type(event) is RoleTaken and event.node == node:
            is_manager = {"certificate": event.role is NodeRole.MANAGER}
        elif type(event) is MembershipChanged:
            is_manager = {"Raft group": node in event.members}
        else:
            continue
        for place, manager in is_manager.items():
            before = history[place][-1][1] if history[place] else False
            if manager != before and at < until:
                history[place].append((at, manager))
    return history


@styled
def draw_roles(node):
    figure = Picture(figsize=(9.6, 3.0), dpi=100)
    figure.alt_text = "When the role of a node changes in each of four places, after a promotion and after a demotion"
    panels = {"promotion": promoted_at, "demotion": demoted_at}
    for axes, (title, since) in zip(figure.subplots(1, 2), panels.items(), strict=True):
        for row, history in enumerate(changes(node, since, 19.0).values()):
            is_manager = ([False] + [manager for at, manager in history if at < 0])[-1]
            steps = [(0.0, is_manager)] + [(at, manager) for at, manager in history if at >= 0]
            for (at, manager), (until, _) in zip(steps, [*steps[1:], (19.0, None)], strict=True):
                axes.barh(row, until - at, left=at, height=0.7, color=BLUE if manager else PALE)
            at = steps[-1][0]
            if at < 1:
                axes.text(at + 0.01, row, f"{at * 1000:.0f} ms", va="center", color="white" if steps[-1][1] else INK)
            else:
                axes.text(0.99, row, f"until {at:.1f} s →", ha="right", va="center", color="white")
        axes.set_yticks(range(len(PLACES)), PLACES if since == promoted_at else [""] * len(PLACES))
        axes.invert_yaxis()
        axes.set_xlim(0, 1)
        axes.set_xlabel(f"seconds after the {title}")
    keys = [Patch(color=BLUE, label="manager"), Patch(color=PALE, label="worker")]
    figure.legend(handles=keys, loc="upper right", ncols=2, frameon=False)
    figure.subplots_adjust(left=0.1, right=0.98, top=0.89, bottom=0.18, wspace=0.1)
    return figure


draw_roles("w1")

# %% [markdown]
# Joining the Raft group is the **last** step of a promotion, after the
# node has its manager certificate. In a demotion, the node leaves the Raft group **before** it loses that
# certificate. A node without a manager certificate therefore never has a vote.
#
# ## A year of renewals
#
# Certificates are valid for 90 days. Now the other hosts join, and the swarm runs untouched for a year. **Predict:**
# who starts the renewal of a certificate, and on which day?

# %%
swarm.do("join", ["w2", "w3", "w4"])
swarm.run_for("365d")

# %%
from swarmsim.api.states import IssuanceState


@styled
def draw_year():
    figure = Picture(figsize=(9.6, 3.0), dpi=100)
    figure.alt_text = "When each node renewed its certificate in a year"
    axes = figure.add_axes((0.05, 0.17, 0.93, 0.8))
    renewed = {name: [] for name in swarm.names}
    for recorded in swarm.trace.of(NodeChanged):
        event = recorded.event
        if event.certificate is IssuanceState.RENEW and recorded.at > 86_400e6:
            renewed[event.node].append(recorded.at / 86_400e6)
    for row, days in enumerate(renewed.values()):
        starts = [0.0, *dict.fromkeys(days)]
        for start, end in zip(starts, [*starts[1:], 365.0], strict=True):
            axes.barh(row, end - start - 0.8, left=start, height=0.6, color=BLUE)
            axes.text(start + 1.5, row, f"{end - start:.0f} days" if end < 365 else "", va="center", color="white")
    axes.set_yticks(range(len(renewed)), list(renewed))
    axes.invert_yaxis()
    axes.set_xlim(0, 365)
    axes.set_xlabel("days; each bar is a certificate, from its issue to the next one")
    return figure


draw_year()

# %% [markdown]
# Each node requests its own renewal, at a random time between 50% and 80% of its certificate's lifetime (day 45 to
# 72). This spreads out the requests, and leaves each node at least 18 days to reach a manager. A node that is off for
# longer than that may come back with an expired certificate: see `scenarios/identity/worker-off-100-days.yaml`.
#
# ## Removal
#
# Suppose that `w1` must be removed, but you cannot log in to it. You remove it by force while it is still running.

# %%
swarm.remove_node("w1", force=True)
swarm.run_for("1m")
print(swarm.node_ls())

# %%
from swarmsim.trace.events import ConnectionRefused

for recorded in swarm.trace.of(ConnectionRefused):
    print(f"{recorded.event.node} at {recorded.event.peer}: {recorded.event.why}")

# %% [markdown]
# The certificate of `w1` is still valid for weeks, and the managers cannot take it back. Instead they keep a list of
# removed nodes and reject all requests from them. The host can return only by joining again with a token, and it then
# gets a new node ID:

# %%
swarm.do("leave", "w1")
swarm.do("join", "w1")
show("w1")

# %% [markdown]
# ## Exercises
#
# 1. Rotate the token with `swarm.join_token("worker", rotate=True)`, then try to join a new host with the old one:
#    `swarm.do("join", "w9", token=token)`. What is the error, and how long does it take? Is `w2`, which joined with
#    the old token, affected?
# 2. Promote `w2` and partition it at the same time with `swarm.partition("w2", for_="30s")`. Which of the four places
#    show it as a *manager* during the partition?
# 3. Set the clock of `m1` two hours ahead with `swarm.clock("m1", ahead="2h")`. Which nodes notice, and when?
#
# `scenarios/identity` has more scenarios like these, each with a description of what to expect.
