"""Sends calls to worker processes, so that a worker runs exactly the classes and functions that the caller passed.

`pickle` sends only a name, which fails for a lambda or for a class that was defined again. It can also mean another
class in a process that was not just forked. In these cases cloudpickle sends the code itself.
"""

import pickle
from contextlib import suppress
from typing import Any

from swarmsim.errors import SwarmsimError

_PICKLING_ERRORS = (pickle.PicklingError, AttributeError, TypeError, RuntimeError)


def serialize(value: Any, prefers_names: bool = False) -> bytes:
    """Pickle a value. Set `prefers_names` if every name means the same in the process that receives it."""
    if prefers_names:
        with suppress(*_PICKLING_ERRORS):
            return pickle.dumps(value)
    import cloudpickle  # type: ignore[import-untyped]

    try:
        return bytes(cloudpickle.dumps(value))
    except _PICKLING_ERRORS as error:
        with suppress(*_PICKLING_ERRORS):  # a script's class may use a global that the worker creates itself
            return pickle.dumps(value)
        advice = "define it at the top level of a .py file, and import it"
        raise SwarmsimError(f"a component or measure cannot be sent to another process: {error}; {advice}") from None


def call_serialized(call: bytes) -> bytes:
    """Make a call in a worker, and return its pickled result."""
    return serialize(pickle.loads(call)(), prefers_names=True)
