"""Joins findings that say the same about several services."""

from collections.abc import Sequence
from dataclasses import replace

from .finding import Finding

#: Without `--all`, a finding names and quotes at most this many services.
MAX_NAMES = 5


def groups(findings: Sequence[Finding]) -> list[list[Finding]]:
    """Collect the findings whose sentences differ only in their subject. A group takes the place of its first."""
    by_sentence: dict[object, list[Finding]] = {}
    for index, each in enumerate(findings):
        key = (each.level, each.code, each.tried_on, each.is_folded, each.predicate) if each.predicate else index
        by_sentence.setdefault(key, []).append(each)
    return list(by_sentence.values())


def joined(group: Sequence[Finding]) -> Finding:
    """Return one finding for a group, with the reasons and the fix of its first service."""
    first = group[0]
    names = tuple(dict.fromkeys(name for each in group for name in each.services))
    if first.predicate is None or len(names) == 1:
        return first
    details = (text if all(text in each.details for each in group) else f"{names[0]}: {text}" for text in first.details)
    is_common = all(each.fixes == first.fixes for each in group)
    own_fixes = tuple(fix._replace(label=f"{fix.label} for {names[0]}") for fix in first.fixes)
    return replace(
        first,
        message=first.predicate.about(names, MAX_NAMES),
        services=names,
        excerpts=tuple(excerpt for each in group[:MAX_NAMES] for excerpt in each.excerpts),
        details=tuple(details),
        fixes=first.fixes if is_common else own_fixes,
    )
