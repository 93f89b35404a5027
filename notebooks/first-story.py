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
# # A first simulation: losing a worker
#
# A Docker swarm keeps each service at the number of replicas that you asked for. In this notebook you create a swarm,
# run a service on it and cut the power to one node. Then you watch how the swarm detects the failure and how long it
# takes to recover.
#
# You will learn to:
#
# * create a service and inspect it with the tables of `docker node ls` and `docker service ps`,
# * explain why nothing happens in the first seconds after a crash, and what happens next,
# * find the cause of an event in the trace, and run a scenario with many seeds.
#
# Everything is simulated in this Python process. Simulated time passes only when you advance it, and the same seed
# always gives the same run.

# %%
import swarmsim

swarm = swarmsim.Cluster(managers=3, workers=3, seed=1)
print(swarm.node_ls())

# %% [markdown]
# The swarm has six nodes. `m1`, `m2` and `m3` are **managers**: they store the swarm's state in a replicated log
# (Raft), and one of them, the **leader**, makes the decisions. `w1`, `w2` and `w3` are **workers**, which run the
# tasks that they are assigned. Managers run tasks too, unless they are drained.
#
# ## Create a service
#
# Ask for twelve replicas of nginx, then advance time until twelve containers are running.

# %%
swarm.create("web", image="nginx:1.27", replicas=12)
elapsed = swarm.run_until(lambda: swarm.running("web") == 12)
print(f"12 containers run after {elapsed:.2f} s of simulated time")

# %%
swarm.run_for("1s")
print(swarm.service_ps("web"))

# %% [markdown]
# Each replica is a **task** in a *slot* (`web.1` to `web.12`), and the scheduler has spread the tasks evenly. To see
# how a task reached its node, look at the **trace**, which lists every event of the run in order. This is the history
# of `web.1`, with one line for each write to the replicated store:

# %%
from swarmsim.trace.events import TaskChanged

for recorded in swarm.trace.of(TaskChanged):
    task = recorded.event
    if task.name == "web.1":
        component, state = task.component.name.lower(), task.now.name
        print(f"{recorded.at / 1e6:7.3f} s  {component:<12}  {state:<9}  {task.node:<2}  {task.message}")

# %% [markdown]
# Every task goes through the same five stages. The *API* stores the service, the *orchestrator* creates the task, the
# *allocator* gives it addresses, and the *scheduler* picks a node. The *dispatcher* then sends the task to that
# node's agent and stores the states that the agent reports. Most of the time is spent pulling the image, which takes
# 2 s here.
#
# ## Cut the power
#
# `w1` runs two of the twelve containers, and is about to lose power.
#
# **Predict before you continue.** One second after the crash, how many containers are running? What does `docker node
# ls` show for `w1`, and what does `docker service ps` show for its two tasks? How long will it take until twelve
# containers are running again?

# %%
swarm.run_for("4s")
swarm.crash("w1")
crashed_at = swarm.now

swarm.run_for("1s")
print(f"containers actually running: {swarm.running('web')}\n")
print(swarm.node_ls())

# %%
print(swarm.service_ps("web"))

# %% [markdown]
# Two containers are gone, but the managers do not know yet, because a node without power cannot report anything. `w1`
# is still `Ready` and its tasks are still `Running`, since those were the last states that it reported.
#
# The managers detect the failure through *missing heartbeats*. Each node's agent sends the leader a heartbeat about
# every five seconds. The period varies a little at random, so that the nodes do not all send at once. A node that is
# silent for three periods is marked `Down`.

# %%
swarm.run_until(lambda: " Down " in swarm.node_ls())
print(f"w1 is marked Down {swarm.now - crashed_at:.1f} s after it lost power\n")
print(swarm.node_ls())

# %% [markdown]
# ## Reconciliation
#
# Now the managers can see that the *actual* state differs from the *desired* state. The orchestrator creates a
# replacement task for each affected slot. The replacements wait for the **restart delay** (5 s by default) and then
# start.

# %%
swarm.run_until(lambda: swarm.running("web") == 12)
restored_at = swarm.now
print(f"12 containers run again {restored_at - crashed_at:.1f} s after the crash\n")

swarm.run_for("1s")
print(swarm.service_ps("web"))

# %% [markdown]
# Two slots now have a history (`\_`). Their old tasks have the desired state `Shutdown`, but their current state is
# still `Running`: only their node could report a change, and it is off. `docker service ls` still counts them, so it
# shows more replicas than you asked for:

# %%
print(swarm.service_ls())

# %% [markdown]
# ## Why did it take so long?
#
# Every event in the trace records its **cause**. To explain the recovery time, start at the last container that
# started and follow the causes back to the crash.

# %%
from swarmsim.trace.events import ContainerStarted

*_, last = swarm.trace.of(ContainerStarted)

previous_at = crashed_at
for recorded in reversed(swarm.trace.chain(last.seq)):
    event, at = recorded.event, recorded.at / 1e6
    details = [str(getattr(event, field)) for field in ("node", "name", "how", "message") if getattr(event, field, "")]
    print(f"{at:7.3f} s  +{at - previous_at:6.3f}  {type(event).__name__:<16}  {', '.join(details)}")
    previous_at = at

# %% [markdown]
# From the top: `w1` crashes, the leader waits for its heartbeat until the timeout, `w1` is marked `Down`, the restart
# delay passes, and the container starts. **Nearly all of the time is deliberate waiting.** A shorter heartbeat period
# would detect dead nodes sooner, but it would also mark more healthy nodes as down during brief network problems.
#
# ## The run as a figure
#
# Figures are drawn from the trace alone.

# %%
from swarmsim.analysis import plots

plots.run_figure(swarm.trace, plots.Heading("What happens when a worker loses power?"), end=swarm.now)

# %% [markdown]
# * **Services**: the hatched area shows the missing replicas, from the crash until the replacements start. The dotted
#   line is the count in the store: twelve while only ten are running, and then fourteen while twelve are running.
# * **Nodes**: the two tasks on `w1` are still `RUNNING` in the store, although their containers are gone. Their
#   replacements wait on other nodes for the restart delay, and then run.
# * **Stages**: the first task spent most of its start with the agent, which pulls the image and starts the container.
#
# A second figure follows the tasks of one service. It shows how long the managers counted on the two dead ones.

# %%
plots.tasks(swarm.trace, "web", end=swarm.now)

# %% [markdown]
# ## The worker comes back
#
# **Predict:** will the swarm move two tasks back to `w1`?

# %%
swarm.start("w1")
swarm.run_for("20s")
print(swarm.node_ls())
print("\ncontainers on w1:", sum(container.node == "w1" for container in swarm.containers()))

# %% [markdown]
# No. `w1` is `Ready` but idle. Swarm replaces missing tasks, and never stops a healthy task to balance the load. To
# place all tasks again, force a rolling update with `docker service update --force web`.
#
# ## The same run as a scenario file
#
# A scenario file describes what you just did by hand, together with the expected result. Anyone can run it, on the
# command line or in CI. This is `scenarios/worker-crash.yaml`:

# %%
from pathlib import Path

scenario = swarmsim.load("worker-crash")  # the name of a scenario that comes with swarmsim, or the path of a file
print(Path(scenario.file).read_text())

# %%
result = swarmsim.run(scenario, seed=1)

for verdict in result.verdicts:
    print(verdict)

result.plot()

# %% [markdown]
# ## Was that luck?
#
# A single run shows only one possibility. The seed determines when the last heartbeat before the crash was sent, how
# long the leader waits for the next one, and how long each image pull takes. Try several seeds.

# %%
from swarmsim.api.states import NodeState
from swarmsim.trace.events import HostCrashed, NodeChanged

print("seed  verdict  marked Down after  restored after")
for seed in range(1, 9):
    result = swarmsim.run(scenario, seed=seed)
    crash = next(r.at for r in result.trace.of(HostCrashed))
    down = next(r.at for r in result.trace.of(NodeChanged) if r.event.state is NodeState.DOWN)
    *_, restored = (r.at for r in result.trace.of(ContainerStarted))
    print(f"{seed:4}  {result.state:<7}  {(down - crash) / 1e6:15.1f} s  {(restored - crash) / 1e6:12.1f} s")

# %% [markdown]
# The detection time varies by several seconds, and the rest hardly varies at all. The same seed always gives the same
# run, down to the last byte of its trace. The **digest** is a hash of the trace, so you can use it to confirm that
# two runs are identical. To report a bug, give the file, the seed and the digest.

# %%
result = swarmsim.run(scenario, seed=7)
print(result.digest[:12], result.digest == swarmsim.run(scenario, seed=7).digest)
print(result.again)  # the command that repeats this run

# %% [markdown]
# ## Exercises
#
# 1. Crash *two* workers at once. Does recovery take longer?
# 2. Create the service with `deploy={"restart_policy": {"delay": "1s"}}`. Which line in the chain of causes changes?
# 3. Crash the leader with `swarm.crash("m1")`, and watch `swarm.leader()`. Are the containers on the other nodes
#    affected?
# 4. Crash two managers. What does `swarm.node_ls()` show now, and which containers are still running?
#
# Next, read `docs/running.md` for the command line and `docs/scenarios.md` for the scenario language. `swarmsim list
# faults` lists the other failures that you can inject.
