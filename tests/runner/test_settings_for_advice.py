"""Some `x-sim` keys change no run, but can change its verdict."""

import pytest

import swarmsim


@pytest.mark.parametrize(
    ("setting", "is_used"),
    [("x-sim.role=stateless", True), ("x-sim.accept=[pinned]", True), ("image=nginx:1.27", False)],
)
def test_a_role_or_an_accepted_finding_counts_as_an_effect(setting: str, is_used: bool) -> None:
    result = swarmsim.run(swarmsim.load("service-create", set=[f"services.web.{setting}"]))

    assert [item.kind for item in result.unused] == ([] if is_used else ["set"])
