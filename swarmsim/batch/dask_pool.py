"""A Dask cluster in the place of this machine's processes, behind the interface of `concurrent.futures`.

The scheduler gives a run to another worker if one dies, and each run has one result. A worker process does one run at a
time, in the folder in which the command was started: paths mean there what they mean here. Before its first run for a
pool it imports the user's modules again, and refuses the work unless its files and code are those of the client.
"""

from __future__ import annotations

import os
import pickle
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor, Future, InvalidStateError
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from importlib import invalidate_caches
from typing import Any, ParamSpec, TypeVar
from uuid import uuid4

from ..components.modules import forget
from ..compose.reader import take_standard_input
from ..errors import SwarmsimError, needs_extra
from .fingerprint import Fingerprint, Load, fingerprint, program

P = ParamSpec("P")
T = TypeVar("T")

#: How long to wait for the scheduler, for a first worker, and for another after the last one is gone, in seconds.
PATIENCE = 30


@contextmanager
def connected(address: str) -> Iterator[Any]:
    """A client of the cluster, which has a worker."""
    try:
        from distributed import Client
    except ModuleNotFoundError as error:
        raise SwarmsimError(needs_extra("--dask", error, "dask")) from None
    try:
        client = Client(address, timeout=PATIENCE, set_as_default=False)
    except (OSError, ValueError) as error:
        example = "write the address that `dask scheduler` prints, such as tcp://10.0.0.5:8786"
        raise SwarmsimError(f"--dask: no scheduler at {address}: {str(error).splitlines()[0]}; {example}") from None
    with client:
        try:
            client.wait_for_workers(1, timeout=PATIENCE)
        except TimeoutError:
            raise SwarmsimError(f"--dask: {address} has no workers; start some: dask worker {address}") from None
        yield client


class DaskPool(Executor):
    """Gives runs to the workers of a cluster; each of their processes calls `prepare` before its first."""

    def __init__(
        self,
        client: Any,
        prepare: Callable[[], object] | None,
        loads: Sequence[Load],
        code: Sequence[Any],
        piped: bytes | None,
    ) -> None:
        self._executor = client.get_executor(pure=False)
        seen = _fingerprints(loads, code)
        self._order = _Order(uuid4().hex, os.getcwd(), program(), _pickled((prepare, loads, code)), seen, piped)
        self._client = client
        self._pending: set[Future[Any]] = set()
        self._closed = threading.Event()
        threading.Thread(target=self._watch_workers, daemon=True).start()

    def submit(self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        asked: Future[T] = self._executor.submit(_work, self._order, *map(_pickled, (fn, args, kwargs)))
        answer: Future[T] = Future()
        self._pending.add(answer)
        answer.add_done_callback(self._pending.discard)
        asked.add_done_callback(lambda done: self._hand_on(done, answer))
        return answer

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """What has begun ends on its worker, also where nobody waits for it any more."""
        self._executor.shutdown(wait=wait and not cancel_futures)
        self._closed.set()

    def _watch_workers(self) -> None:
        """Fail the pending runs once the cluster has had no worker for too long. Dask would keep them for ever."""
        address, empty_since = self._client.scheduler.address, None
        while not self._closed.wait(PATIENCE / 30):
            try:
                has_workers = bool(self._client.nthreads())
            except Exception:  # the scheduler is lost, which cancels the runs
                continue
            if has_workers:
                empty_since = None
            elif empty_since is None:
                empty_since = time.monotonic()
                print(f"--dask: no worker is left; waiting {PATIENCE} s for another", file=sys.stderr)
            elif time.monotonic() - empty_since >= PATIENCE:
                text = f"--dask: {address} has had no workers for {PATIENCE} s; start some: dask worker {address}"
                for answer in self._pending.copy():
                    with suppress(InvalidStateError):
                        answer.set_exception(SwarmsimError(text))

    def _hand_on(self, done: Future[T], answer: Future[T]) -> None:
        """Give the result or the error as a pool of processes would, unless `_watch_workers` has failed the run."""
        from distributed import KilledWorker

        with suppress(InvalidStateError):
            if done.cancelled():
                answer.set_exception(SwarmsimError("--dask: the connection to the scheduler was lost"))
            elif (error := done.exception()) is None:
                answer.set_result(done.result())
            elif isinstance(error, KilledWorker):
                answer.set_exception(BrokenProcessPool("every worker that started it died"))
            else:
                answer.set_exception(error)


def _pickled(value: Any) -> bytes:
    """Dask would unpickle it too early: before the worker has changed its folder and dropped its old modules."""
    import cloudpickle  # type: ignore[import-untyped]

    pickled: bytes = cloudpickle.dumps(value)
    return pickled


def _fingerprints(loads: Sequence[Load], code: Sequence[Any]) -> list[Fingerprint | str]:
    """One for `code` and one for each scenario, or the error that prevents it."""
    found: list[Fingerprint | str] = [fingerprint([], code)]
    for load in loads:
        try:
            found.append(fingerprint([load]))
        except SwarmsimError as error:
            found.append(str(error))
    # The classes of a script or a notebook travel with the job, and the worker's `__main__` is Dask's.
    return [_without_main(one) if isinstance(one, Fingerprint) else one for one in found]


def _without_main(one: Fingerprint) -> Fingerprint:
    return one._replace(modules={}, libraries={}) if "__main__" in one.modules else one


# ---- in a worker -----------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _Order:
    """What a worker must know besides the run."""

    name: str  # of the pool
    folder: str
    program: str
    setup: bytes  # `prepare`, `loads` and `code`, pickled
    fingerprints: list[Fingerprint | str]  # as the client sees them
    piped: bytes | None  # the client's standard input, if it was read


_one_at_a_time = threading.Lock()
_prepared: list[str] = []  # the pool that this process was prepared for last


def _work(order: _Order, fn: bytes, args: bytes, kwargs: bytes) -> Any:
    with _one_at_a_time:
        if order.program != program():
            raise SwarmsimError(
                f"{_here()} has a different version of swarmsim; install the same version and restart the worker"
            )
        before = os.getcwd()
        try:
            os.chdir(order.folder)
        except OSError as error:
            text = f"{_here()} cannot use the folder {order.folder}: {error.strerror}"
            raise SwarmsimError(f"{text}; make it available to the worker under the same path") from None
        try:
            if _prepared != [order.name]:
                _prepared.clear()
                _prepare(order)
                _prepared.append(order.name)
            return _unpickled(fn)(*_unpickled(args), **_unpickled(kwargs))
        finally:
            os.chdir(before)


def _prepare(order: _Order) -> None:
    """A worker outlives the command, and the user's files may have changed since it read them."""
    forget()
    for one in order.fingerprints:
        for name in one.modules if isinstance(one, Fingerprint) else ():
            sys.modules.pop(name, None)
    invalidate_caches()
    if order.piped is not None:
        take_standard_input(order.piped)
    prepare, loads, code = _unpickled(order.setup)
    for theirs, ours in zip(order.fingerprints, _fingerprints(loads, code), strict=True):
        if isinstance(theirs, str):
            if not isinstance(ours, str):  # otherwise the run reports the error
                raise SwarmsimError(theirs)
        elif isinstance(ours, str):
            raise SwarmsimError(f"{_here()} cannot load a file that loads on this machine: {ours}")
        elif changed := ours.differences(theirs):
            raise SwarmsimError(
                f"{_here()} has a different version of {', '.join(changed)}; copy your version to the worker"
            )
    if prepare is not None:
        prepare()


def _unpickled(pickled: bytes) -> Any:
    if os.getcwd() not in sys.path:
        sys.path.append(os.getcwd())  # where components are looked for
    try:
        return pickle.loads(pickled)
    except (ImportError, AttributeError) as error:
        raise SwarmsimError(f"{_here()} cannot load a file that loads on this machine: {error}") from None


def _here() -> str:
    from distributed import get_worker

    return f"--dask: the worker {get_worker().address} on {socket.gethostname()}"


__all__ = ["DaskPool", "connected"]
