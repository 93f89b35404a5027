"""The rules and quirks that can be disabled."""

from collections.abc import Iterator

from swarmsim.swarm.ablation import NOT_SHOWN, RULES, raft_differences


def page() -> Iterator[str]:
    yield "# Rules that can be disabled"
    yield "`--without NAME` [disables a rule](../rules.md), and `swarmsim run NAME` shows what happens without it."
    raft = [name for name in RULES if name in raft_differences(RULES)]
    quirks = [name for name, rule in RULES.items() if rule.quirk]
    swarmkit = [name for name in RULES if name not in (*raft, *quirks)]
    for title, introduction, names in (
        ("Raft", "Figures and sections are those of the Raft paper, and the thesis is Ongaro's.", raft),
        ("SwarmKit", "The sources are files in SwarmKit's repository.", swarmkit),
        ("Quirks", "These behaviours of SwarmKit are unintended. Disabling one shows what a fix would do.", quirks),
    ):
        yield f"## {title}"
        yield introduction
        for name in names:
            yield from _rule(name)


def _rule(name: str) -> Iterator[str]:
    rule = RULES[name]
    yield f"### `{name}`"
    yield f"{rule.protects[0].upper()}{rule.protects[1:]}. Source: {rule.where}."
    if rule.exact:
        yield "Without this rule, a healthy node can miss its deadline, so every heartbeat is simulated."
    if name in NOT_SHOWN:
        yield f"With the default settings, nothing fails without this rule: {NOT_SHOWN[name]}."
