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
# # The five stages: from a command to a container
#
# `docker service create` returns immediately, but the containers start seconds later. In between, the request passes
# through five stages on the leading manager. This notebook follows the request and measures where the time goes.
# Lesson 6 of `swarmsim learn` shows the same process as an animation.
#
# You will learn to:
#
# * name the five stages and the task state that each one leaves behind,
# * explain which part of a startup is slow, and how the network between the managers affects it,
# * tell from a task's state where it is stuck.
#
# A **service** describes what should run. A **task** is the instruction to run one of its containers. The **store** is
# the managers' database, and every write to it is an entry in the Raft log.

# %%
import swarmsim
from swarmsim.trace.events import TaskChanged


def start_web(latency="1ms", replicas=3):
    swarm = swarmsim.Cluster(managers=3, workers=3, seed=1, network={"latency": latency})
    swarm.create("web", image="nginx:1.27", replicas=replicas)
    swarm.run_for("10s")
    return swarm


swarm = start_web()
print(swarm.service_ps("web"))

# %% [markdown]
# ## One task, write by write
#
# The stages never call each other. Each one watches the store, and reacts to what the previous one wrote:
#
# | stage | what it does | state afterwards |
# |---|---|---|
# | API | checks the service and stores it | no task exists yet |
# | orchestrator | creates one task for each replica | `NEW` |
# | allocator | gives the task its network addresses | `PENDING` |
# | scheduler | chooses a node | `ASSIGNED` |
# | dispatcher | sends the task to the node's agent, and stores the agent's reports | up to `RUNNING` |
#
# **Predict:** how many times is `web.1` written to the store before it is `RUNNING`?

# %%
for recorded in swarm.trace.of(TaskChanged):
    write = recorded.event
    if write.name == "web.1":
        print(f"{recorded.at / 1e6:6.3f} s  Raft entry {write.index:2}  {write.now.name:9}  node: {write.node or '-'}")

# %% [markdown]
# The task has no node until the scheduler assigns one. The agent goes through more states than you see here, such as
# `ACCEPTED`, but reports that follow each other quickly are combined into one write.
#
# A sequence diagram shows who talks to whom. We draw it from a run of the same service.

# %%
from swarmsim.analysis import plots

web = {"image": "nginx:1.27", "deploy": {"replicas": 3}}
scenario = swarmsim.Scenario(cluster={"managers": 3, "workers": 3}, services={"web": web})
plots.messages(swarmsim.run(scenario, seed=1), "web.1")

# %% [markdown]
# No arrow leads from one stage to another. Each stage sees a change in the store, and writes the next state back.
#
# ## Where does the time go?
#
# **Predict:** we make every message 50 times slower, from 1 ms to 50 ms. Does the startup take 50 times as long?

# %%
figure = plots.Picture(figsize=(7, 4.8), layout="constrained")
for ax, latency in zip(figure.subplots(2, sharex=True), ("1ms", "50ms"), strict=True):
    plots.stages(start_web(latency), ax=ax, task="web.1")
    ax.set_ylabel(f"latency {latency}")
figure

# %% [markdown]
# Each stage waits for a Raft commit, which takes a round trip between managers, so the stages do get slower. But most
# of the time is spent on the node: the simulator assumes 2 s to download the image and up to 2 s for the start.
#
# ## Many tasks at once
#
# **Predict:** do 60 replicas need 20 times as many Raft entries as 3 replicas?

# %%
for replicas in (3, 60):
    writes = [recorded.event for recorded in start_web(replicas=replicas).trace.of(TaskChanged)]
    entries = {write.index for write in writes}
    print(f"{replicas:2} replicas: {len(writes):3} task writes in {len(entries)} Raft entries")

# %% [markdown]
# No. Each stage collects its writes and commits them together.
#
# ## A task that is stuck
#
# A **constraint** limits the nodes on which a service may run. No node has the label that this one asks for.
#
# **Predict:** is the command refused? If not, in which state does the task stop?

# %%
swarm.create("db", image="postgres:16", deploy={"placement": {"constraints": ["node.labels.disk==ssd"]}})
swarm.run_for("10s")
print(swarm.service_ps("db"))

# %% [markdown]
# The API accepted the service, because a suitable node may appear later. The task waits in `PENDING`, at the scheduler,
# which looks at it again whenever a node changes:

# %%
swarm.label("w2", labels={"disk": "ssd"})
swarm.run_for("10s")
print(swarm.service_ps("db"))

# %% [markdown]
# ## Exercises
#
# 1. Create a service with `deploy={"resources": {"reservations": {"memory": "64G"}}}`. Where does it stop, and what
#    does `swarm.why("NAME.1")` report?
# 2. Create a service and call `swarm.crash("leader")` right afterwards. Do its containers still start? Use the trace
#    to find out how long it takes, and explain why no stage has to remember anything.
# 3. Write your own version of the scheduler's decision in the notebook `placement-exercise`.
