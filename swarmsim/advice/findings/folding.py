"""Sums up what holds only on some shapes of the swarm (`scenario/workload/shapes.py`).

`others` describes the nodes of each such shape, as in `Finding.tried_on`. No heading claims more than those nodes.
"""

from collections.abc import Sequence

from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.shapes import describe_nodes, one_node_options
from swarmsim.text import join_and, verdict_word
from .finding import Finding, counts


def verdict_of(exit_code: int, depends_on_nodes: bool, doubts: Sequence[bool]) -> tuple[str, str]:
    """Return the state, and why it is UNKNOWN. `doubts` says for each error that fails whether it rests on a guess."""
    if depends_on_nodes or (doubts and all(doubts)):
        return "UNKNOWN", f"the verdict depends on {'your nodes' if depends_on_nodes else 'a guess'}"
    return verdict_word(exit_code), ""


def how_to_accept(cause: str) -> str:
    return f"If it does no harm, write x-sim: {{accept: {cause}}}."


def why_unknown(failing: Sequence[Scenario], passing: Sequence[Scenario]) -> list[str]:
    """Return sentences if the stack has an error on only one of the shapes that count."""
    if not failing or not passing:
        return []
    bad, good = (describe_nodes(own[0], "with") for own in (failing, passing))
    smallest, largest = sorted([*failing, *passing], key=lambda scenario: len(scenario.hosts))
    small = f"--managers {one_node_options(smallest)['managers']} --workers 0"
    large = f"--managers {len(largest.managers)} --workers {len(largest.workers)}"
    return [f"There is an error on {bad}, but none on {good}.", f"Give your nodes, such as {small} or {large}."]


def sections(others: Sequence[str], folded: Sequence[Finding]) -> dict[str, list[Finding]]:
    """Sort the findings under headings such as `If you have one node`. Without findings, one heading names all."""
    by_nodes: dict[tuple[str, ...], list[Finding]] = {} if folded or not others else {tuple(others): []}
    for each in folded:
        by_nodes.setdefault(tuple(nodes for nodes in others if (nodes, each.level) in each.tried_on), []).append(each)
    return {f"If you have {' or '.join(nodes)}": findings for nodes, findings in by_nodes.items()}


def folded_line(heading: str, others: Sequence[str], folded: Sequence[Finding]) -> str:
    """Name every finding that would be an error, or else the worst warning, and count the other warnings."""
    if not folded:
        return f"{heading}: no further findings."
    if folded[0].level == "note":
        return f"{heading}: {counts(folded)} ({join_and([finding.code for finding in folded], 4)})."
    named = [finding for finding in folded if finding.level == "error"] or folded[:1]
    parts = [_summary(finding, others) for finding in named]
    if rest := [finding for finding in folded[len(named) :] if finding.level == "warning"]:
        parts.append(f"also {counts(rest)}: {join_and([finding.code for finding in rest], 4)}")
    return f"{heading}: {'; '.join(parts)}. --all has the details."


def _summary(finding: Finding, others: Sequence[str]) -> str:
    """State a finding, unless the report already warns of it for the likely shape."""
    spared = " or ".join(nodes for nodes in others if (nodes, None) in finding.tried_on)
    label = f"{finding.level}[{finding.code}]" + (f", but not on {spared}" if spared else "")
    if any(nodes not in others and level == "warning" for nodes, level in finding.tried_on):
        return f"the warning about {join_and(finding.services) or 'the swarm'} becomes an error ({label})"
    return f"{finding.message} ({label})"


def folded_errors(others: Sequence[str], folded: Sequence[Finding]) -> str:
    """Return a remark for the verdict, such as `1 error if you have one node`, or ""."""
    errors = sections(others, [finding for finding in folded if finding.level == "error"])
    return "; ".join(f"{counts(own)} {heading.lower()}" for heading, own in errors.items() if own)
