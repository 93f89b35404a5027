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
# # Uptime: the formula and the simulation
#
# Each node fails about once a month, and takes about an hour to repair. How long is a service down in a year?
#
# You will learn to:
#
# * compute the downtime that overlapping failures cause,
# * explain the outages that this formula leaves out,
# * tell when a simulation has seen too few years.
#
# ## The formula
#
# A node is off for the share MTTR / (MTBF + MTTR) of the time. Nodes fail independently, so the number that are off has
# a binomial distribution. The formula assumes that a service is down only while all the nodes that can run it are off.

# %%
from math import comb

import swarmsim

YEAR = 365 * 86_400
OFF = 1 / (30 * 24 + 1)


def formula(nodes, fatal):
    """Return the seconds a year in which at least `fatal` of the nodes are off."""
    return YEAR * sum(comb(nodes, n) * OFF**n * (1 - OFF) ** (nodes - n) for n in range(fatal, nodes + 1))


print(f"one node: {formula(1, 1) / 3600:.1f} hours a year; both of two nodes: {formula(2, 2):.0f} seconds a year")

# %% [markdown]
# An overlap of two repairs lasts half an hour on average, so that minute a year is one long outage in 30 years.
#
# ## One simulated year
#
# The example has two workers. `db` is pinned to w1, and `web` has two replicas.
#
# **Predict:** how often is `web` down in one year?

# %%
scenario = swarmsim.load("year-of-failures")
swarmsim.run(scenario, seed=1).plot()

# %% [markdown]
# The formula fits `db`, but not `web`. When a worker fails, Swarm moves its replica to the other one, and never moves
# it back. From then on, both replicas share a node. Each failure of that node takes `web` down until the managers have
# noticed and started new tasks, which takes about 20 seconds.
#
# ## Two workers or three?
#
# Each seed is another year. A node meets the same failures in every variant, so the comparison is fair.


# %%
def compare(scenario, key, formulas, subject="web", years=10):
    """Print the formula's downtime beside the simulated one, for each value of the key."""
    grid = swarmsim.run_grid(scenario, {key: list(formulas)}, range(1, years + 1), measures=["uptime"])
    for (value, expected), row in zip(formulas.items(), grid.uptimes[subject], strict=True):
        mean, low, high = row.down_per_year
        print(f"{key} = {value}")
        print(f"  formula    {expected:8.1f} s a year")
        print(f"  simulation {mean:8.1f} s a year [{low:.0f}, {high:.0f}]; outages in {years} years: {row.outages}")
        if row.too_few_runs:
            print("             too few runs to rule out rare long outages")


compare(scenario, "cluster.workers", {2: formula(2, 2), 3: formula(3, 3)})

# %% [markdown]
# With three workers, a lost replica goes to the empty one, so the replicas almost always stay apart. The brackets hold
# the 95% confidence interval. Its upper end allows for an outage as long as a repair, which ten years can easily miss.
#
# ## What does `max_replicas_per_node: 1` buy?
#
# **Predict:** the lost replica must now wait for its node. Is `web` down for more time or for less?

# %%
compare(scenario, "services.web.deploy.placement.max_replicas_per_node", {1: formula(2, 2)})

# %% [markdown]
# The short outages are gone, without a third worker. Only the overlaps remain, so here the formula is right, and is
# more precise than ten simulated years. The price is that `web` has only one replica during every repair.
#
# ## One manager, three or five?
#
# Now the managers fail instead. The subject `""` stands for them, and they are up while a leader can commit a write.
# The formula counts the time without a majority.

# %%
managers_fail = scenario.but(timeline=[{"crash": "managers", "mtbf": "30d", "mttr": "1h"}])
compare(managers_fail, "cluster.managers", {n: formula(n, n // 2 + 1) for n in (1, 3, 5)}, subject="", years=4)

# %% [markdown]
# Three managers turn hours into minutes. Five almost never lose their majority, but the leader still fails once a
# month, and the formula leaves out all elections. Containers keep running without a leader, so this time
# matters only if you deploy or lose a worker just then.
#
# All these figures count only the failures in the scenario. Bad releases and full disks come on top.
