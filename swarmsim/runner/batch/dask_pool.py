"""Runs simulations on a Dask cluster, behind the `Executor` interface of `concurrent.futures`.

If a worker dies, Dask's scheduler moves its run to another worker, so each run has exactly one result. A worker process
does one run at a time. It changes to the client's working directory, so that relative paths mean the same on both.
Before its first run for a pool, the worker reimports the user's modules and checks that its files and code match the
client's.

After 30 s without any worker, the command exits with 2. A run that keeps killing its process is reported as BUG, and is
tried again when the command resumes from a `--log`. After Ctrl-C, workers still finish their current run.
"""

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
from typing import Any
from uuid import uuid4

from swarmsim.components.modules import unload_user_modules
from swarmsim.errors import InputError, SwarmsimError, missing_extra_message
from swarmsim.scenario.compose.reader import set_standard_input
from .fingerprint import Fingerprint, ScenarioLoader, fingerprint, source_version
from .pickling import serialize

#: The seconds to wait for each of: the scheduler, the first worker, and a new worker after the last one has left.
WAIT_TIMEOUT = 30


@contextmanager
def connect_to_dask(address: str) -> Iterator[Any]:
    """Connect to the scheduler, wait until it has a worker, and yield the Dask client."""
    try:
        from distributed import Client
    except ModuleNotFoundError as error:
        raise InputError(missing_extra_message("--dask", error, "dask")) from None
    try:
        client = Client(address, timeout=WAIT_TIMEOUT, set_as_default=False)
    except (OSError, ValueError) as error:
        example = "write the address that `dask scheduler` prints, such as tcp://10.0.0.5:8786"
        raise InputError(f"--dask: no scheduler at {address}: {str(error).splitlines()[0]}; {example}") from None
    with client:
        try:
            client.wait_for_workers(1, timeout=WAIT_TIMEOUT)
        except TimeoutError:
            raise InputError(f"--dask: {address} has no workers; start some: dask worker {address}") from None
        yield client


class DaskPool(Executor):
    """An executor that sends runs to Dask workers. Each worker process calls `prepare` before its first run."""

    def __init__(
        self,
        client: Any,
        prepare: Callable[[], object] | None,
        loaders: Sequence[ScenarioLoader],
        code: Sequence[Any],
        piped_input: bytes | None,
    ) -> None:
        self._executor = client.get_executor(pure=False)
        fingerprints = _fingerprints(loaders, code)
        # Dask itself would unpickle values before the worker changes directory and drops old modules.
        setup = serialize((prepare, loaders, code))
        self._context = _PoolContext(uuid4().hex, os.getcwd(), source_version(), setup, fingerprints, piped_input)
        self._client = client
        self._pending: set[Future[Any]] = set()
        self._closed = threading.Event()
        threading.Thread(target=self._watch_workers, daemon=True).start()

    def submit[**P, T](self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        pickled_call = map(serialize, (fn, args, kwargs))
        dask_future: Future[T] = self._executor.submit(_run_on_worker, self._context, *pickled_call)
        future: Future[T] = Future()
        self._pending.add(future)
        future.add_done_callback(self._pending.discard)
        dask_future.add_done_callback(lambda done: self._forward_result(done, future))
        return future

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Close the pool. Runs that have started still finish on their workers, even if their results are dropped."""
        self._executor.shutdown(wait=wait and not cancel_futures)
        self._closed.set()

    def _watch_workers(self) -> None:
        """Fail the pending runs if the cluster has no workers for too long. Dask would keep them forever."""
        address = self._client.scheduler.address
        empty_since = None
        while not self._closed.wait(WAIT_TIMEOUT / 30):
            try:
                has_workers = bool(self._client.nthreads())
            except Exception:  # the scheduler is unreachable, so Dask cancels the runs
                continue
            if has_workers:
                empty_since = None
            elif empty_since is None:
                empty_since = time.monotonic()
                print(f"--dask: no worker is left; waiting {WAIT_TIMEOUT} s for another", file=sys.stderr)
            elif time.monotonic() - empty_since >= WAIT_TIMEOUT:
                text = f"--dask: {address} has had no workers for {WAIT_TIMEOUT} s; start some: dask worker {address}"
                for future in self._pending.copy():
                    with suppress(InvalidStateError):
                        future.set_exception(SwarmsimError(text))

    def _forward_result[T](self, dask_future: Future[T], future: Future[T]) -> None:
        """Copy the outcome to `future` as a process pool would, unless `_watch_workers` has already failed it."""
        from distributed import KilledWorker

        with suppress(InvalidStateError):
            if dask_future.cancelled():
                future.set_exception(SwarmsimError("--dask: the connection to the scheduler was lost"))
            elif (error := dask_future.exception()) is None:
                future.set_result(dask_future.result())
            elif isinstance(error, KilledWorker):
                future.set_exception(BrokenProcessPool("every worker that started it died"))
            else:
                future.set_exception(error)


def _fingerprints(loaders: Sequence[ScenarioLoader], code: Sequence[Any]) -> list[Fingerprint | str]:
    """Return a fingerprint for `code`, then one for each scenario, or an error message if it does not load."""
    results: list[Fingerprint | str] = [fingerprint([], code)]
    for load in loaders:
        try:
            results.append(fingerprint([load]))
        except SwarmsimError as error:
            results.append(str(error))
    # Classes from a script or notebook are pickled with the job, and the worker's `__main__` belongs to Dask.
    return [_without_main(result) if isinstance(result, Fingerprint) else result for result in results]


def _without_main(hashes: Fingerprint) -> Fingerprint:
    return hashes._replace(modules={}, libraries={}) if "__main__" in hashes.modules else hashes


# ---- in a worker -----------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _PoolContext:
    """The data that a worker needs from the client, in addition to the run itself."""

    pool_id: str
    folder: str
    swarmsim_version: str
    setup: bytes  # `prepare`, `loaders` and `code`, pickled
    fingerprints: list[Fingerprint | str]  # computed on the client
    piped_input: bytes | None  # the client's standard input, if it was read


_run_lock = threading.Lock()
_prepared_for: list[str] = []  # the ID of the last pool that this process was prepared for


def _run_on_worker(context: _PoolContext, fn: bytes, args: bytes, kwargs: bytes) -> Any:
    with _run_lock:
        if context.swarmsim_version != source_version():
            advice = "install the same version and restart the worker"
            raise InputError(f"{_describe_worker()} has a different version of swarmsim; {advice}")
        previous_folder = os.getcwd()
        try:
            os.chdir(context.folder)
        except OSError as error:
            text = f"{_describe_worker()} cannot use the folder {context.folder}: {error.strerror}"
            raise InputError(f"{text}; make it available to the worker under the same path") from None
        try:
            if _prepared_for != [context.pool_id]:
                _prepared_for.clear()
                _prepare(context)
                _prepared_for.append(context.pool_id)
            return _deserialize(fn)(*_deserialize(args), **_deserialize(kwargs))
        finally:
            os.chdir(previous_folder)


def _prepare(context: _PoolContext) -> None:
    """Reload and verify the user's code. A worker outlives the command, so its imports may be out of date."""
    unload_user_modules()
    for hashes in context.fingerprints:
        if isinstance(hashes, Fingerprint):
            for name in hashes.modules:
                sys.modules.pop(name, None)
    invalidate_caches()
    if context.piped_input is not None:
        set_standard_input(context.piped_input)
    prepare, loaders, code = _deserialize(context.setup)
    for on_client, on_worker in zip(context.fingerprints, _fingerprints(loaders, code), strict=True):
        if isinstance(on_client, str):
            if not isinstance(on_worker, str):  # if the file loads on neither machine, the run reports the error
                raise InputError(on_client)
        elif isinstance(on_worker, str):
            raise InputError(f"{_describe_worker()} cannot load a file that loads on this machine: {on_worker}")
        elif changed := on_worker.differences(on_client):
            advice = "copy your version to the worker"
            raise InputError(f"{_describe_worker()} has a different version of {', '.join(changed)}; {advice}")
    if prepare is not None:
        prepare()


def _deserialize(pickled: bytes) -> Any:
    if os.getcwd() not in sys.path:
        sys.path.append(os.getcwd())  # where components are looked for
    try:
        return pickle.loads(pickled)
    except (ImportError, AttributeError) as error:
        raise InputError(f"{_describe_worker()} cannot load a file that loads on this machine: {error}") from None


def _describe_worker() -> str:
    from distributed import get_worker

    return f"--dask: the worker {get_worker().address} on {socket.gethostname()}"
