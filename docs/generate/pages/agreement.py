"""How closely the simulator agrees with real Docker and with published experiments."""

import csv
from collections.abc import Iterator

from ..figures import TESTS, measured_table, other_figures

FOLDER = TESTS / "real"


def page() -> Iterator[str]:
    yield "# Agreement"
    yield (
        "These are the current scores by the [method in Fidelity](../fidelity.md#agreement-with-real-docker); the\n"
        "interval and the range are those of the seeds. *Marked down* and *settled* (the last change) count from the\n"
        "first entry of the timeline, and the other durations are [measures](../measures.md)."
    )
    yield from measured_table(
        "Scenarios that were not used for tuning",
        "Each scenario in `tests/real/recordings/unseen` ran twice. `pytest tests/real --rewrite` scores them again.",
        _scores("agreement-unseen.csv"),
    )
    yield from measured_table(
        "Scenarios that were available for tuning",
        "`tests/real/recordings` has 50 generated scenarios, in most of which managers fail, return or change roles,\n"
        "and five that aim at gossip and at races. `tests/real/agreement.py` explains most of the misses below.",
        _scores("agreement.csv"),
    )
    yield f"```text\n{(FOLDER / 'golden/differences.txt').read_text(encoding='utf-8')}```"
    yield from other_figures(FOLDER)


def _scores(name: str) -> list[list[str]]:
    return list(csv.reader((FOLDER / "golden" / name).read_text(encoding="utf-8").splitlines()))
