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
from swarmsim.trace.events import BecameLeader, EntriesAppended, EntriesApplied, HostCrashed, HostStarted, RaftRestarted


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
# its own term**. Figure 8 shows why. The scenario `commit-own-term` disables the rule and follows the paper's steps:
#
# * (a) `s1` leads in term 2. Its entry at index 2 reaches only `s2`, and then `s1` crashes.
# * (b) `s5` is elected for term 3. It writes another entry at index 2, which reaches nobody, and crashes.
# * (c) `s1` restarts, is elected for term 4, and copies its old entry to `s3` and `s4`.
# * (d) `s1` crashes again. `s5` restarts and asks for votes.
#
# **Predict:** after (c), four of the five servers have the entry of `s1`. Is it safe to commit? Can `s5` be elected in
# (d), and with whose votes?

# %%
scenario = swarmsim.load("commit-own-term")
result = swarmsim.run(scenario, seed=1)

# Step (e) is the paper's alternative to (d). The rule is enabled, and s1 replicates a new entry before it crashes.
# That needs the timeline without the partition that silences s1 at the end of (c).
timeline = [entry for entry in scenario.data["timeline"] if entry["at"] != "2770ms"]
timeline.append({"at": "3s", "propose": "s1", "value": "c"})
alternative = swarmsim.run(scenario.but(without=["empty-entry"], timeline=timeline, expect=None), seed=1)


def state_at(result: swarmsim.Result, seconds: float):
    """Replay the trace. Return each log as a list of terms, each commit index, and a label for each server."""
    logs, commit, labels = {}, {}, {"s1": "leader"}  # s1 leads from the start
    for recorded in result.trace:
        if recorded.at > seconds * 1e6:
            break
        match recorded.event:
            case RaftRestarted(node=node, last_term=term, commit=index) if node not in logs:
                logs[node], commit[node] = [term], index  # every server starts with one entry
            case EntriesAppended(node=node, first=first, terms=terms):
                logs[node][first - 1 :] = terms
            case EntriesApplied(node=node, first=first, terms=terms):
                commit[node] = first + len(terms) - 1
            case BecameLeader(node=node):
                labels[node] = "leader"
            case HostCrashed(node=node):
                labels[node] = "off"
            case HostStarted(node=node):
                labels[node] = ""
    return logs, commit, labels


def draw_step(ax, result: swarmsim.Result, seconds: float) -> None:
    """Draw a row for each server, and a box with the term for each entry."""
    logs, commit, labels = state_at(result, seconds)
    colors = {1: "white", 2: "#8FD3BF", 3: "#E6BCD3", 4: "#F7F1A0"}
    for row, (node, log) in enumerate(logs.items()):
        label = labels.get(node, "")
        ax.text(
            0.35, row, f"{node}\n{label}".strip(), ha="right", va="center", weight=700 if label == "leader" else 400
        )
        for index, term in enumerate(log, start=1):
            border = 3 if index <= commit[node] else 0.7
            ax.bar(index, 0.7, 0.85, row - 0.35, color=colors.get(term, "white"), edgecolor="black", linewidth=border)
            ax.text(index, row, term, ha="center", va="center", size=13)
    ax.set(xlim=(-0.7, 3.6), ylim=(len(logs) - 0.5, -0.5), xticks=[1, 2, 3], yticks=[], xlabel="index", frame_on=False)


steps = [(result, 1.1), (result, 1.7), (result, 3.4), (result, 5.0), (alternative, 3.4)]
figure = plots.Picture(figsize=(10, 3.6), layout="constrained")
figure.suptitle("Each box is a log entry with its term. A thick border means that the server knows it is committed.")
for ax, letter, (run, seconds) in zip(figure.subplots(1, 5), "abcde", steps, strict=True):
    draw_step(ax, run, seconds)
    ax.set_title(f"({letter}) {seconds} s" + (", with the rule" if run is alternative else ""), size=11)
figure

# %%
for name, run in (("(d)", result), ("(e)", alternative)):
    elected = [f"{recorded.event.node} in term {recorded.event.term}" for recorded in run.trace.of(BecameLeader)]
    print(f"{name} elected: {', '.join(elected)}\n    violated: {first_violation(run) or 'nothing'}")

# %% [markdown]
# In (c), `s1` committed the entry at index 2. But `s5` had a different entry at that index, from a later term. The
# second half of RequestVote rule 2 compares *terms* first, so in (d) `s2`, `s3` and `s4` voted for `s5`, which then
# overwrote the committed entry.
#
# With the rule enabled, `s1` may not commit the old entry by counting replicas. In (e), the entry is committed together
# with an entry from term 4, and once that entry is on a majority, `s5` can no longer win. This is why a new leader
# starts its term with an empty entry. The scenario disables that rule too, because the empty entry would hide the
# bug.
#
# If you compare this with the paper, note that a thick border marks the leader there. Also, `s1` reaches four servers
# here instead of three, and writes its entry of term 4 only in (e). `show("commit-own-term")` prints every event.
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
