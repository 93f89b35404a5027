"""The action of a timeline entry that has no verb, and only names the time at which its `when` comes true."""

from typing import ClassVar

from swarmsim.trace.disturbs import Disturbs
from .action import Action

#: All keys that such an entry can have. It needs `name` and `when`.
MOMENT_KEYS = ("name", "when", "at", "wait")


class Moment(Action):
    """It does nothing, and is neither a fault nor a step."""

    verb = "moment"  # not a key of the language, and not an anchor
    disturbs = Disturbs.NOTHING
    selector_fields: ClassVar[dict[str, str]] = {}
    keeps_routes = True
    is_instant: ClassVar[bool] = True

    @property
    def has_end(self) -> bool:
        return False
