"""The declarations from which docs/reference/lessons.md is generated are complete and valid."""

import pytest
from pydantic import BaseModel

from swarmsim.scenario import loader
from swarmsim.scenario.compose.reader import parse_yaml
from swarmsim.scenario.language.problems import ProblemCollector
from swarmsim.tools.play import conditions, lessons


@pytest.mark.parametrize("model", lessons._Keys.__subclasses__())
def test_every_key_of_a_lesson_has_a_description(model: type[BaseModel]) -> None:
    assert not [name for name, field in model.model_fields.items() if not field.description]


@pytest.mark.parametrize("kind", conditions.KINDS)
def test_the_example_of_each_condition_is_valid(kind: str) -> None:
    scenario = loader.load(str(lessons.SHIPPED / "01-elections.yaml"))
    example = parse_yaml(conditions.KINDS[kind].example, file="example", version="1.2")[0]
    problems = ProblemCollector("example", lambda _: 1)

    assert conditions.read_condition(example, scenario, (), problems)
    assert not problems.collected
