"""Writes settings as a Compose file that `docker stack deploy -c stack.yml -c FILE` merges over the stack."""

import io
from collections.abc import Iterable, Sequence
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.scalarstring import SingleQuotedScalarString

from swarmsim.advice.findings.excerpts import as_mapping
from swarmsim.advice.findings.finding import Setting
from swarmsim.scenario.compose.scalars import resolve_in_stack
from swarmsim.scenario.files.stamp import Stamp
from swarmsim.text import printable

FIRST_LINE = "# Written by `swarmsim survive --fix`."


def as_text(settings: Iterable[Setting], version: str | None, comments: Sequence[str] = ()) -> str:
    """Format the override file. Docker merges only files that have the same `version`."""
    data = {**({} if version is None else {"version": version}), "services": {}, **as_mapping(settings)}
    yaml, out = YAML(pure=True), io.StringIO()
    yaml.version = (1, 1)  # Docker reads YAML 1.1, where a service named `on` must be quoted
    yaml.indent(mapping=2, sequence=4, offset=2)
    yaml.representer.ignore_aliases = lambda data: True
    yaml.dump(_plain(data), out)
    comments = [*comments, Stamp("override").comment]
    head = [FIRST_LINE, *(f"# {' '.join(printable(line).splitlines())}".rstrip() for line in comments)]
    return "\n".join([*head, out.getvalue().removeprefix("%YAML 1.1\n---\n")])


def _plain(value: Any) -> Any:
    """Convert a value to built-in types. The YAML reader uses subclasses to remember how a value was written."""
    if isinstance(value, dict):
        return {_plain(str(key)): _plain(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_plain(item) for item in value]
    if isinstance(value, str) and type(resolve_in_stack(str(value))) is not str:
        return SingleQuotedScalarString(value)  # ruamel does not know that Docker reads `08` as a number
    return next((kind(value) for kind in (bool, int, float, str) if isinstance(value, kind)), value)
