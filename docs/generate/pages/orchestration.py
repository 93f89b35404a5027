"""The rules of the regression suite, from the comments of its files."""

from __future__ import annotations

from collections.abc import Iterator

from swarmsim.scenario.files.header import header_comments
from swarmsim.scenario.files.shipped import SUITE
from swarmsim.scenario.loader import load

PARTS = ("orchestrator", "updater", "scheduler", "allocator", "dispatcher")


def page() -> Iterator[str]:
    yield "# Rules of orchestration"
    yield (
        "Each rule is a file of [the regression suite](../components.md#the-regression-suite). To see one at work, "
        "write for example `swarmsim run orchestration/updater/parallelism`. A rule without pins holds for any correct "
        "logic."
    )
    for part in PARTS:
        yield f"## The {part}"
        items = []
        for path in sorted((SUITE / part).glob("*.yaml")):
            comments = header_comments(path.read_text(encoding="utf-8"))
            pins = ", ".join(f"`{pin}`" for pin in load(str(path)).pins)
            item = f"- **`{path.stem}`**: {comments['rule']} Source: {comments['source'].removesuffix('.')}."
            items.append(f"{item} Pins {pins}." if pins else item)
        yield "\n".join(items)
