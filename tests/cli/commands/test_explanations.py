"""`why` explains a failed check by the name that the report gives it."""

from pathlib import Path

import pytest

from tests.support.command import Command

#: The network has no address for the new task, so the update never ends.
STUCK = """\
cluster: {managers: 1}
networks: {app: {ipam: {config: [{subnet: 10.9.0.0/29}]}}}
services:
  web: {image: "web:1", networks: [app], deploy: {replicas: 3, update_config: {order: start-first}}}
timeline:
  - {at: 20s, update: web, image: "web:2"}
"""


@pytest.mark.parametrize(
    ("line", "code"), [("why stuck.yaml convergence", 0), ("run stuck.yaml -q --why convergence", 1)]
)
def test_a_failed_convergence_is_explained_by_the_service_that_did_not_converge(
    command: Command, line: str, code: int
) -> None:
    Path("stuck.yaml").write_text(STUCK)

    ran = command(line)

    assert ran.code == code
    assert ran.out.startswith("web at ")
    assert "FAIL: convergence: not converged" in ran.out


def test_a_check_that_passed_has_nothing_to_explain(command: Command) -> None:
    ran = command("why worker-crash convergence")

    assert ran.code == 2
    assert "ask about a task, a node, a service or `leader`" in ran.err
