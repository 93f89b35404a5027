"""An error on a line with a variable that defaults to nothing names that variable."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim


@pytest.mark.parametrize("image", ["${OWNER:-}/web:1", "web:${OWNER-}"])
@pytest.mark.parametrize(
    ("options", "is_named"), [({}, True), ({"stand_in_env": True}, True), ({"env": {"OWNER": "a b"}}, False)]
)
def test_an_empty_variable_is_named(tmp_path: Path, image: str, options: dict[str, Any], is_named: bool) -> None:
    file = tmp_path / "stack.yml"
    file.write_text(f'services:\n  web: {{image: "{image}"}}\n')

    with pytest.raises(swarmsim.ScenarioError, match="invalid") as error:
        swarmsim.load(file, **options)

    assert ("OWNER is empty; to set it, use --env OWNER=" in str(error.value)) == is_named
