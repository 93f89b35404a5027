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
# # Gossip: how updates spread and how failures are detected
#
# Every node of a swarm accepts requests for a published port and forwards them to a container, wherever that runs. This
# is the **routing mesh**. No manager tells the nodes where the containers are. They tell each other by **gossip**: five
# times a second, a node that has an update passes it to a few random nodes. Lesson 9 of `swarmsim learn` shows this as
# an animation.
#
# You will learn to:
#
# * describe how the time to reach all nodes grows with the size of the cluster,
# * explain how gossip detects a dead node, and why one broken link does not fool it,
# * distinguish the decisions that gossip makes from those that the managers make.
#
# ## Spreading one update
#
# One container starts. We record when each node learns its address.
#
# **Predict:** does the update take 16 times as long to reach 80 nodes as to reach 5?

# %%
import swarmsim
from swarmsim.analysis import plots
from swarmsim.trace.events import EndpointLearned, HeartbeatExpired, PeerDeclaredDead, PeerSuspected


def swarm_of(nodes):
    swarm = swarmsim.Cluster(managers=1, workers=nodes - 1, seed=1)
    swarm.create("web", image="nginx:1.27", ports=["8080:80"])
    swarm.run_for("10s")
    return swarm


figure = plots.Picture(figsize=(9, 3), layout="constrained")
for ax, nodes in zip(figure.subplots(1, 3, sharex=True), (5, 20, 80), strict=True):
    swarm = swarm_of(nodes)
    learned = [recorded.at / 1e6 for recorded in swarm.trace.of(EndpointLearned)]
    print(f"{nodes:2} nodes: {len(learned)} know after {learned[-1] - learned[0]:.2f} s")
    plots.gossip(swarm, ax=ax)
    title = next(text for text in ax.texts if text.get_text().startswith("Gossip"))
    title.set_text(f"{nodes} nodes")
figure

# %% [markdown]
# Every node that has received the update helps to spread it, so the number of informed nodes multiplies with each
# round. The time grows roughly with the logarithm of the cluster's size.
#
# ## Detecting a dead node
#
# Once a second, each node **probes** one other node with a ping. If there is no reply, it asks up to three others to
# try. If these **indirect probes** fail too, the node becomes a **suspect**. A suspect that does not refute the
# suspicion in time is declared dead.
#
# The managers have their own detector. Their **dispatcher** expects a heartbeat from each node about every 5 s, and
# marks the node as down after three times that long.
#
# **Predict:** w1 loses power. Which detector notices first?


# %%
def report(swarm, since):
    """Print when each detector first reacted to w1."""
    detectors = {
        "gossip suspects w1": (PeerSuspected, "peer"),
        "gossip declares w1 dead": (PeerDeclaredDead, "peer"),
        "the dispatcher marks w1 down": (HeartbeatExpired, "node"),
    }
    for text, (kind, field) in detectors.items():
        times = [record.at / 1e6 - since for record in swarm.trace.of(kind) if getattr(record.event, field) == "w1"]
        print(f"{text:29} {f'after {times[0]:.1f} s' if times else 'never'}")


web = {"image": "nginx:1.27", "ports": ["8080:80"], "deploy": {"replicas": 6}}
six_nodes = swarmsim.Scenario(cluster={"managers": 1, "workers": 5}, services={"web": web})


def try_fault(fault, **settings):
    swarm = swarmsim.Cluster(scenario=six_nodes, seed=1)
    swarm.run_for("10s")
    start = swarm.now
    swarm.do(fault, "w1", **settings)
    swarm.run_for("1m")
    report(swarm, start)
    return swarm


crashed = try_fault("crash")

# %% [markdown]
# To draw this, we repeat the same run with an expectation for each detector. An expectation about `gossip` adds a
# panel that counts the nodes that believe w1 to be alive, a suspect, or dead.

# %%
expect = [{"node": "w1", "gossip": "dead", "at": "crash + 10s"}, {"node": "w1", "state": "down", "at": "crash + 20s"}]
result = swarmsim.run(crashed.export().but(expect=expect), seed=1)
result.plot()

# %% [markdown]
# Gossip is faster, and from then on no node forwards requests to w1. But its task is replaced only when the dispatcher
# has noticed, because the managers do not act on gossip.
#
# ## One broken link
#
# **Predict:** w1 and w2 cannot reach each other, but both are healthy. Does w2 suspect w1?

# %%
swarm = try_fault("partition", peers="w2")

# %% [markdown]
# Neither suspects the other. A sequence diagram of the first probe over the broken link shows why.

# %%
plots.messages(swarmsim.run(swarm.export(), seed=1), "gossip", start=10, end=12)

# %% [markdown]
# The direct ping is lost, which the cross shows. The indirect probes take a detour through other nodes and get a reply.
#
# ## When the detectors disagree
#
# Gossip uses port 7946, and heartbeats use port 2377.
#
# **Predict:** what does each detector report if a firewall blocks only one of these ports on w1?

# %%
for port in (7946, 2377):
    print(f"port {port} is blocked")
    try_fault("partition", port=port)
    print()

# %% [markdown]
# With port 7946 blocked, `docker node ls` shows a healthy node whose container gets no requests from other nodes. With
# port 2377 blocked, the node is listed as down while its container keeps serving.
#
# ## Exercises
#
# 1. Repeat the first experiment with ten seeds. How much does the time for the last node vary?
# 2. Try `try_fault("loss", share="30%")` and higher loss rates. At which rate does gossip first suspect the healthy
#    node? Is it declared dead?
# 3. Call `try_fault("freeze", for_="3s")`, which pauses Docker on w1. Which pause is long enough for each detector?
