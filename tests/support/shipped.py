"""Lists the shipped scenarios."""

from pathlib import Path

from swarmsim.scenario.files.shipped import FOLDER, SUITE


def example_scenarios() -> list[Path]:
    """Return all but the files of the regression suite, which have tests of their own."""
    return sorted(path for path in (FOLDER / "scenarios").rglob("*.yaml") if not path.is_relative_to(SUITE))
