"""Describes versions of an image that have the same name but different digests."""

from swarmsim.text import join_and, join_commas, with_short_digests
from ..history import History


def describe_digest_changes(history: History, root: int) -> list[str]:
    """Describe the images whose digest, but not name, was changed by the command with the sequence number `root`."""
    changes: dict[str, list[str]] = {}
    for change in history.images.digest_changes.get(root, ()):
        if change.before and change.after:
            text = f"{change.image} now resolves to a different version, {change.after}"
        else:
            text = f"all tasks are replaced because their image {'no longer' if change.before else 'now'} has a digest"
        changes.setdefault(text, []).append(change.service)
    return [with_short_digests(f"{join_commas(services, 3)}: {text}") for text, services in changes.items()]


def describe_mixed_versions(history: History) -> list[str]:
    """Describe the services that end up running several versions, because each node resolved the tag itself."""
    by_image: dict[tuple[str, str], dict[str, list[str]]] = {}  # (service, image name) -> digest -> task names
    for task in history.tasks.containers:
        resolved = history.images.resolved_tags.get(task)
        if resolved is not None:
            service = history.tasks.by_id[task].last.service
            name, _, digest = resolved.image.partition("@")
            by_image.setdefault((service, name), {}).setdefault(digest, []).append(resolved.name)
    return [
        with_short_digests("; ".join(f"{join_and(sorted(names))} {digest}" for digest, names in versions.items()))
        for versions in by_image.values()
        if len(versions) > 1
    ]
