"""Defines the dict in which results have a value for each service."""

from collections.abc import Mapping
from typing import Any


class ByService[T](dict[str, T]):
    """A dict by the services' full names, such as `shop_web`. A lookup also takes an unambiguous short name."""

    def __init__(self, values: Mapping[str, T], aliases: Mapping[str, str] | None = None) -> None:
        super().__init__(values)
        self._aliases = {short: full for short, full in (aliases or {}).items() if full and full in values}

    def __missing__(self, name: str) -> T:
        return self[self._aliases[name]]

    def __contains__(self, name: object) -> bool:
        return super().__contains__(name) or name in self._aliases

    def get(self, name: str, default: Any = None) -> Any:
        return super().get(name, super().get(self._aliases.get(name, name), default))
