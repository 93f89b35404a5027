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
# # Exercise: write a placement
#
# The **scheduler** chooses a node for each task. First it rules out the nodes that cannot take the task, for example
# because they lack memory. Then a **placement** picks one of the rest. Docker's placement spreads tasks evenly. In this
# exercise you write one that packs them tightly, and let the simulator search for your mistakes.
#
# Your placement must do two things:
#
# 1. **Be useful.** In the scenario below, it must leave room for a large task.
# 2. **Be correct.** Whatever fails, a task must get a node if one has room for it.
#
# ## The problem
#
# Three workers have 8 GiB of memory each. Twelve small tasks reserve 1 GiB each, and later a large one needs 6 GiB.

# %%
import subprocess
import sys
from pathlib import Path
from tempfile import mkdtemp

import swarmsim

folder = Path(mkdtemp(prefix="placement-"))
scenario = folder / "packing.yaml"
scenario.write_text("""
cluster: {managers: 1, workers: 3, nodes: {m1: {availability: drain}}}
services:
  small: {image: "small:1", deploy: {replicas: 12, resources: {reservations: {memory: 1G}}}}
  large: {image: "large:1", deploy: {resources: {reservations: {memory: 6G}}}}
timeline:
  - {at: steady + 5s, create: large}
expect:
  - {service: large, running: 1, within: 10s, after: create}
""")
result = swarmsim.run(scenario)
print(result.verdicts[0])
result.plot()

# %% [markdown]
# Half of the cluster's memory is free, but it is spread over three nodes with 4 GiB each.
#
# ## The checker
#
# `check` saves your code as `mine.py` and runs two commands on it:
#
# * `swarmsim test` runs the scenario above, to see whether the placement is useful.
# * `swarmsim explore` generates scenarios with random faults and commands on the same cluster, and checks rules that
#   must always hold. If one is violated, it writes the smallest scenario that shows it.


# %%
def check(code, seeds="1..12"):
    (folder / "mine.py").write_text(code)
    for command, question in (("test", "useful"), ("explore", "correct")):
        options = ["--with-component", "mine:Mine", "--seeds", seeds, "--jobs", "1"]
        options += ["--first"] if command == "explore" else []
        arguments = [sys.executable, "-B", "-m", "swarmsim", command, "packing.yaml", *options]
        process = subprocess.run(arguments, cwd=folder, capture_output=True, text=True, check=False)
        print(f"{question}: {'yes' if process.returncode == 0 else 'NO'}")
        if process.returncode:
            # The last line of a report has only the totals.
            lines = process.stdout.splitlines()[:-1] or process.stderr.splitlines()
            print(*(f"    {line}" for line in lines), sep="\n")


# %% [markdown]
# ## A first attempt
#
# `choose` gets the task and the nodes that have room for it. It returns one of them, or `None` to let the task wait.
#
# | attribute of a node | meaning |
# |---|---|
# | `memory_bytes`, `nano_cpus` | its free memory and CPU |
# | `active` | how many tasks it has |
# | `node.hostname` | its name |
#
# This attempt keeps w3 free for large tasks.
#
# **Predict:** is it useful? Is it correct?

# %%
check("""
from swarmsim.components import Placement


class Mine(Placement):
    def choose(self, task, nodes):
        if task.spec.resources.reservations.memory_bytes > 2**30:
            return nodes[0]
        return next((node for node in nodes if node.node.hostname != "w3"), None)
""")

# %% [markdown]
# It passes the scenario for which it was written. But `explore` found a situation in which small tasks wait forever,
# although w3 has room. The printed file is in `folder`; open it to see how few steps it needs.
#
# ## Your turn
#
# Change `choose` until both answers are yes. Do not use the names of nodes. The code below is correct but not useful:
# it picks the node with the most free memory.

# %%
check("""
from swarmsim.components import Placement


class Mine(Placement):
    def choose(self, task, nodes):
        return max(nodes, key=lambda node: node.memory_bytes)
""")

# %% [markdown]
# <details><summary>A solution</summary>
#
# Pick the fullest node that still has room: `min(nodes, key=lambda node: node.memory_bytes)`. This is called best-fit
# bin packing. It never returns `None`, so no task waits while a node has room for it.
#
# </details>
#
# ## Going further
#
# 1. A passing search is evidence and not proof. Run `check(code, seeds="1..200")` on your solution.
# 2. Packing has a cost. How many replicas of `small` does the crash of one node take out with your placement, and how
#    many with Docker's?
# 3. Find a compromise that leaves room for `large` but never puts more than half of the replicas of `small` on one node
#    while another has room.
