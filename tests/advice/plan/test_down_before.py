"""A service that is down, and whose repair is not certain, fails `--max-downtime`. The report says what to do."""

import pytest

from tests.advice.why.dumps import CRASHES, save_dump, write_stack
from .conftest import PlanFiles


@pytest.mark.parametrize(
    ("image", "advice"), [("mailer:1", "Repair it in a deploy of its own"), ("mailer:2", "leave out --max-downtime")]
)
def test_downtime_from_before_the_deploy_is_named_as_such(plan_files: PlanFiles, image: str, advice: str) -> None:
    mailer = {"image": "mailer:1", "deploy": {"restart_policy": {"max_attempts": 1}}}
    save_dump({"mailer": {**mailer, "x-sim": CRASHES}}, after="70s")
    write_stack("new.yml", {"mailer": {**mailer, "image": image}})

    planned = plan_files("new.yml --from dump.json --stack shop --max-downtime 30s")

    assert (planned.code, planned.rules()) == (1, ["downtime"])
    assert "This downtime began before the deploy" in planned.text
    assert advice in planned.text
    assert plan_files("new.yml --from dump.json --stack shop").code == 0
