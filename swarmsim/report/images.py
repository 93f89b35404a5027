"""The words for versions of one image, which have the same name and other digests."""

from __future__ import annotations

from ..history import History
from .phrases import both, comma, with_short_digests


def renewed(history: History, root: int) -> list[str]:
    """What a command changed though the names of all images stayed."""
    found: dict[str, list[str]] = {}
    for one in history.images.renewed.get(root, ()):
        if one.before and one.after:
            what = f"{one.image} now resolves to a different version, {one.after}"
        else:
            what = f"all tasks are replaced because their image {'no longer' if one.before else 'now'} has a digest"
        found.setdefault(what, []).append(one.service)
    return [with_short_digests(f"{comma(services, 3)}: {what}") for what, services in found.items()]


def mixed(history: History) -> list[str]:
    """Services whose tasks run different versions at the end, because their nodes asked the registry by themselves."""
    found: dict[tuple[str, str], dict[str, list[str]]] = {}
    for task in history.tasks.containers:
        followed = history.images.followed.get(task)
        if followed is not None:
            service = history.tasks.by_id[task].last.service
            name, _, digest = followed.image.partition("@")
            found.setdefault((service, name), {}).setdefault(digest, []).append(followed.name)
    return [
        with_short_digests("; ".join(f"{both(sorted(names))} {digest}" for digest, names in versions.items()))
        for versions in found.values()
        if len(versions) > 1
    ]
