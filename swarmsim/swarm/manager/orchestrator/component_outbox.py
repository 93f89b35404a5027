"""The outbox of a user's orchestrator, which watches the component's handlers for mistakes. Not part of SwarmKit."""

import sys
from collections.abc import Callable, Generator
from typing import Any

from swarmsim.errors import ApiError, ComponentMisuse
from swarmsim.machine import SECOND, Batch, Handler, Micros, Outbox, Update
from ..hook_durations import read_wait
from .component_api import ComponentApi
from .direct_writes import ComponentTransaction

MAX_UNUSED_SLEEPS = 1_000
#: A component that sleeps more often than this in a second has probably taken microseconds for seconds.
MAX_WAKEUPS = 2_000


class ComponentOutbox:
    """A wrapper of an `Outbox` that checks the transactions and the calls of `self.api` in every handler it starts."""

    _out: Outbox
    _api: ComponentApi

    def __init__(self, out: Outbox, api: ComponentApi) -> None:
        vars(self).update(_out=out, _api=api)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._out, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._out, name, value)

    def sleep(self, duration: Micros | str) -> Any:
        """Raise `ComponentMisuse` in a loop that never yields its sleep, which would otherwise hang the simulation."""
        self._api.sleeps_since_yield += 1
        if self._api.sleeps_since_yield > MAX_UNUSED_SLEEPS:
            text = f"`{self._api.component}`: this call does nothing; write `yield out.sleep(...)`"
            raise ComponentMisuse.in_frame(sys._getframe(1), text)
        self._count_wakeup()
        return self._out.sleep(read_wait(duration))

    def set_timer(self, name: Any, delay: Micros | str, awaits: str | None = None) -> None:
        self._out.set_timer(name, read_wait(delay), awaits)

    def _count_wakeup(self) -> None:
        api, second = self._api, self._out.now // SECOND
        api.wakeups = (second, api.wakeups[1] + 1 if api.wakeups[0] == second else 1)
        api.has_busy_loop |= api.wakeups[1] > MAX_WAKEUPS

    def start(self, handler: Handler) -> None:
        if handler is not None:
            watched: Any = self._watch(handler)
            watched.__name__ = handler.__name__  # type: ignore[attr-defined]  # the name of its SimPy process
            self._out.start(watched)

    def _watch(self, handler: Generator[Any, Any, Any]) -> Generator[Any, Any]:
        value, error = None, None
        try:
            while True:
                try:
                    effect = handler.send(value) if error is None else handler.throw(error)
                except StopIteration:
                    self._api.check_calls_started()
                    return
                self._api.check_calls_started()
                self._api.sleeps_since_yield = 0
                value, error = None, None
                try:
                    value = yield self._checked(effect)
                except ApiError as failure:
                    error = failure
        finally:
            handler.close()

    def _checked(self, effect: Any) -> Any:
        if type(effect) is Update:
            return Update(self._through_api(effect.change))
        if type(effect) is Batch:
            return Batch([self._through_api(change) for change in effect.changes])
        return effect

    def _through_api(self, change: Callable[[Any], Any]) -> Callable[[Any], Any]:
        return lambda tx: change(ComponentTransaction(tx, self._api, self._out))
