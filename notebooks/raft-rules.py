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
# # What is each rule of Raft for?
#
# Figure 2 of the Raft paper is one page of rules. Many of them look safe to leave out, but each one prevents a
# specific failure. In this notebook you disable one rule at a time and see exactly what goes wrong.
#
# You will learn to:
#
# * explain what happens when a server forgets its vote, and walk through Figure 8 of the paper,
# * explain why members are added one at a time, and which bug was found in that algorithm in 2015,
# * disable a rule yourself, and write a timeline that exposes the resulting failure.
#
# The servers run a model of etcd's Raft, which SwarmKit uses, with the same messages. A scenario with `only: raft`
# simulates Raft without the rest of the swarm. Its timeline lists the commands and faults, each with its time.

# %%
import swarmsim
from swarmsim.analysis import plots
from swarmsim.trace.events import BecameLeader


def show(rule: str) -> swarmsim.Result:
    """Run the scenario that disables this rule, and print its timeline."""
    result = swarmsim.run(rule, seed=1)
    print(swarmsim.story(result))
    return result


def run_with_rule(rule: str) -> swarmsim.Result:
    """Run the same timeline with the rule enabled."""
    scenario = swarmsim.load(rule)
    scenario.switch(off=[], on=[rule])
    return swarmsim.run(scenario, seed=1)


def first_violation(result: swarmsim.Result) -> str:
    """Return the first safety violation, or an empty string."""
    safety = next(verdict for verdict in result.verdicts if verdict.name == "raft safety")
    if not safety.broken:
        return ""
    first = safety.broken[0]
    return f"{first.property}: {first.text}"


# %% [markdown]
# ## One vote per term
#
# *"If votedFor is null or candidateId, and candidate's log is at least as up-to-date as receiver's log, grant vote"*
# (RequestVote, rule 2). Start with the first half of this rule. The leader `s1` is off for a second, and during that
# time `s3` votes for `s2`.
#
# **Predict:** without the rule, how does `s3` answer when `s1` asks for its vote in the same term? What happens next?

# %%
result = show("one-vote")

# %% [markdown]
# There are two leaders in one term, each with two of the three votes. Any two majorities have a server in common, so
# this can happen only if that server votes twice. The figure shows the same run, with a solid bar for a leader. The
# scenario expects the violation, which is why the run passes:

# %%
result.plot()

# %% [markdown]
# With the rule enabled, the same timeline is harmless:

# %%
print("violated:", first_violation(run_with_rule("one-vote")) or "nothing")

# %% [markdown]
# Keeping the vote in memory is not enough. In the next scenario `s3` follows the rule, but does not write its vote to
# disk and *restarts* between the two requests:

# %%
print(first_violation(swarmsim.run("persist-vote", seed=1)))

# %% [markdown]
# ## Figure 8
#
# The subtlest rule in the paper is that a leader may commit an entry by counting replicas **only if the entry is from
# its own term**. Figure 8 shows why. The scenario `figure-8` disables the rule and follows the paper's steps:
#
# * (a) `s1` led in term 2. Its entry at index 2 has reached only `s2`. The scenario starts from these logs.
# * (b) `s5` is elected for term 3. It writes another entry at index 2, which reaches nobody, and crashes.
# * (c) `s1` is elected for term 4, and copies its old entry to `s3`.
# * (d) `s1` crashes. `s5` restarts and asks for votes.
#
# **Predict:** after (c), three of the five servers have the entry of `s1`. Is it safe to commit? Can `s5` be elected in
# (d), and with whose votes?

# %%
scenario = swarmsim.load("figure-8")
result = swarmsim.run(scenario, seed=1)
plots.logs(result, at=["0s", "1s", "2s", "end"])  # steps (a) to (d)

# %% [markdown]
# In (c), `s1` committed the entry at index 2. But `s5` had a different entry at that index, from a later term. The
# second half of RequestVote rule 2 compares *terms* first, so in (d) `s2`, `s3` and `s4` voted for `s5`, which then
# overwrote the committed entry.
#
# Step (e) is the paper's alternative to (d). The rule is enabled, and `s1` replicates its entry of term 4 before it
# crashes. That needs the timeline without the partition that silences `s1` in (c):

# %%
timeline = [entry for entry in scenario.data["timeline"] if entry.get("name") != "silence"]
alternative = swarmsim.run(scenario.but(without=["empty-entry"], timeline=timeline, expect=None), seed=1)
plots.logs(alternative, at=["1.4s", "2s", "end"])

# %%
for name, run in (("(d)", result), ("(e)", alternative)):
    elected = [f"{recorded.event.node} in term {recorded.event.term}" for recorded in run.trace.of(BecameLeader)]
    print(f"{name} elected: {', '.join(elected)}\n    violated: {first_violation(run) or 'nothing'}")

# %% [markdown]
# With the rule enabled, `s1` may not commit the old entry by counting replicas. In (e), the entry is committed together
# with an entry from term 4, and once that entry is on a majority, `s5` can no longer win. This is why a new leader
# starts its term with an empty entry. The scenario disables that rule too, because the empty entry would hide the
# bug.
#
# If you compare this with the paper, note that a thick border marks the leader there. `show("figure-8")` prints the
# timeline.
#
# ## Membership changes
#
# Membership changes are log entries. Each server uses the newest configuration that it knows to be committed, so for
# a short time some servers still use the old one. **Predict:** a cluster grows from three servers to five in one
# step. How large is a majority of three, and a majority of five? Must the two majorities overlap?

# %%
result = show("one-change")

# %% [markdown]
# They need not overlap: `s2` and `s3` are two of three, while `s1`, `s4` and `s5` are three of five. If only one
# server is added at a time, the majorities always overlap, because two of three and three of four must have a server
# in common.
#
# A leader therefore accepts a membership change only after the previous one has been applied. Ongaro's dissertation
# considered this sufficient, but in 2015 he found a bug: a *new* leader does not know whether a change from an
# earlier term will still be committed.

# %%
result = show("own-commit-before-change")

# %% [markdown]
# The fix is that a leader accepts no membership change until it has committed an entry from its own term. At that
# point, all entries that it inherited are committed too.
#
# ## Reads need a quorum too
#
# A leader that answers a read from its local state may return stale data, because it may have been replaced without
# knowing it:

# %%
result = show("read-quorum")

# %% [markdown]
# ## All the rules
#
# Some rules ensure *safety*: without them, a property from Figure 3 of the paper, or a related one, is violated.
# Other rules ensure *liveness*: without them nothing incorrect happens, but the cluster stops making progress.

# %%
from swarmsim.swarm.ablation import RULES
from swarmsim.swarm.raft.ablation import RULES as RAFT_RULES

for rule in RAFT_RULES:
    disabled, enabled = swarmsim.run(rule, seed=1), run_with_rule(rule)
    outcome = first_violation(disabled) or f"safe in this run; at stake: {RULES[rule].fails}"
    assert disabled.passed and not first_violation(enabled)
    print(f"{rule}: {RULES[rule].protects}\n    {outcome}")

# %% [markdown]
# ## Exercises
#
# The scenario for `commit-new-only` (AppendEntries, rule 5: *commitIndex = min(leaderCommit, index of last new
# entry)*) needs `empty_probes: true`. Why does nothing go wrong without that setting? The answer is in
# `swarmsim.swarm.ablation.NOT_SHOWN`.
#
# An easier exercise: change one number in this timeline so that nothing is violated, and explain why it works.

# %%
scenario = swarmsim.Scenario(
    without=["up-to-date"],
    duration="4s",
    cluster={
        "managers": ["s1", "s2", "s3"],
        "only": "raft",
        "network": {"latency": "50ms"},
        "raft": {"check_quorum": False, "fsync": "0s"},
    },
    timeline=[
        {"at": "500ms", "partition": "s3", "for": "1s"},
        {"at": "1s", "propose": "s1"},
        {"at": "1300ms", "crash": "s1"},
        {"at": "2s", "campaign": "s3"},
    ],
    expect=[{"convergence": "waived"}],
)
print(first_violation(swarmsim.run(scenario, seed=1)) or "nothing was violated")
