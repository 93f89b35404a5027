"""The rules of the regression suite, from the comments of its files."""

from collections.abc import Iterator

from swarmsim.scenario.files.header import header_comments
from swarmsim.scenario.files.shipped import SUITE
from swarmsim.scenario.loader import load

TITLES = {
    "api": "The API",
    "orchestrator": "The orchestrator",
    "updater": "The updater",
    "allocator": "The allocator",
    "scheduler": "The scheduler",
    "dispatcher": "The dispatcher",
    "agent": "The agent",
    "roles": "Roles and certificates",
    "raft": "Raft",
    "gossip": "Gossip and the routing mesh",
}


def page() -> Iterator[str]:
    yield "# Rules of orchestration"
    yield (
        "Each rule is a file of [the regression suite](../components.md#the-regression-suite). To see one at work, "
        "write for example `swarmsim run orchestration/updater/parallelism`. A rule without pins holds for any correct "
        "logic."
    )
    yield (
        "The sources are those of Docker 29.7.2, with the SwarmKit (commit 5418507a), etcd raft 3.6.0 and memberlist "
        "0.6.0 that it includes."
    )
    for part, title in TITLES.items():
        yield f"## {title}"
        items = []
        for path in sorted((SUITE / part).glob("*.yaml")):
            comments = header_comments(path.read_text(encoding="utf-8"))
            pins = ", ".join(f"`{pin}`" for pin in load(str(path)).pins)
            item = f"- **`{path.stem}`**: {comments['rule']} Source: {comments['source'].removesuffix('.')}."
            items.append(f"{item} Pins {pins}." if pins else item)
        yield "\n".join(items)
