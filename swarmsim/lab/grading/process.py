"""Runs one stage of one submission in a new process, in a temporary folder that holds only a copy of its file.

The process appends its findings and then its result to a file. Unlike a pipe, a file never blocks either side, and
keeps the findings if the process dies.
"""

import faulthandler
import gc
import multiprocessing
import os
import pickle
import signal
import sys
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

from swarmsim.runner.batch.processes import workers_are_forked
from swarmsim.runner.batch.record import seeds_argument
from swarmsim.runner.gc_tuning import GC_THRESHOLDS
from swarmsim.runner.threads import without_repeaters
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.signals import TERMINATION_SIGNALS
from swarmsim.text import shell_quote
from .. import check, submission
from ..check import StageJob, StageResult, check_stage, lab_named
from .audit import watch_events
from .syntax import Finding, parse
from .tampering import watching_checker

#: The wall-clock seconds for one run. A whole stage has `STAGE_SECONDS`, and one more second for each of its runs.
RUN_SECONDS, STAGE_SECONDS = 20, 60
#: The limits of the memory that a stage may add to its process, and of each file that it writes.
MAX_MEMORY_BYTES, MAX_FILE_BYTES = 512 << 20, 64 << 20
MAX_FINDINGS = 10
_EXIT_OUT_OF_MEMORY = 113


@dataclass(kw_only=True)
class StageError(StageResult):
    """The result of a stage that the checker has not judged."""

    again: str = ""  # empty if only grading finds the error, so that `lab check` would not repeat it

    @classmethod
    def of_job(cls, job: StageJob, reason: str, again: str = "") -> StageError:
        return cls(
            RunSpec(job.file), job.seeds[0], "ERROR", [reason], stage=job.stage, runs=len(job.seeds), again=again
        )

    @property
    def command(self) -> str:
        return self.again


class StageProcess:
    """A running stage. `slowdown` is the number of processes for each processor, which extends the time limits."""

    def __init__(self, job: StageJob, source: bytes, slowdown: int) -> None:
        lab_named(job.lab)  # a forked process then has nothing left to import
        self.job = job
        self._run_seconds = RUN_SECONDS * slowdown
        self._stage_seconds = (STAGE_SECONDS + len(job.seeds)) * slowdown
        self._deadline = time.monotonic() + self._stage_seconds
        self._folder = TemporaryDirectory(prefix="swarmsim-grade-", ignore_cleanup_errors=True)
        self._report = Path(self._folder.name, "report")
        copy = Path(self._folder.name, "submission", f"{job.lab}.py").resolve()
        copy.parent.mkdir()
        copy.write_bytes(source)
        context = multiprocessing.get_context("fork") if workers_are_forked() else multiprocessing.get_context("spawn")
        self._process = context.Process(target=_main, args=(job, copy, self._report, self._run_seconds))
        with without_repeaters():
            self._process.start()
        self.sentinel = self._process.sentinel

    def is_over(self) -> bool:
        return not self._process.is_alive() or time.monotonic() > self._deadline

    def finish(self) -> tuple[StageResult, list[Finding]]:
        """End the process and those that it has started, remove its folder, and return what it has reported."""
        exit_code = self._process.exitcode
        assert self._process.pid, "the process was started"
        _kill_group(self._process.pid)
        self._process.kill()
        self._process.join()
        self._process.close()
        items = []
        with suppress(Exception), self._report.open("rb") as stream:  # it can end anywhere
            while True:
                items.append(pickle.load(stream))
        self._folder.cleanup()
        result = next((item for item in items if isinstance(item, StageResult)), None)
        return result or self._failure(exit_code), [item for item in items if isinstance(item, Finding)]

    def _failure(self, exit_code: int | None) -> StageResult:
        if exit_code is None:
            return StageError.of_job(self.job, f"Your code did not finish the stage within {self._stage_seconds} s")
        if exit_code == _EXIT_OUT_OF_MEMORY:
            return StageError.of_job(self.job, f"Your code used more than {MAX_MEMORY_BYTES >> 20} MiB of memory")
        cause = f"ended its process, or blocked it for {self._run_seconds} s"
        if exit_code < 0:
            cause = f"crashed its process ({signal.strsignal(-exit_code)})"
        options = f"--stage {self.job.stage} --seeds {seeds_argument(self.job.seeds)}"  # any run may be the cause
        again = f"swarmsim lab check {shell_quote(self.job.file)} {options}"
        return StageError.of_job(self.job, f"Your code {cause}", again)


def _kill_group(leader: int) -> None:
    if sys.platform != "win32":
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(leader, signal.SIGKILL)


# ---- in the new process --------------------------------------------------------------------------------------


def _main(job: StageJob, copy: Path, report_path: Path, run_seconds: int) -> None:
    _detach()
    lab_named(job.lab)  # the checker must be loaded before it is watched, also in a process that was not forked
    # `python -m swarmsim` lets code import from the current folder, which may hold the classmates' files.
    shared = Path(job.file).absolute().parents
    sys.path[:] = [folder for folder in sys.path if Path(folder).absolute() not in (Path.cwd(), *shared)]
    os.chdir(copy.parent)
    submission.copies[job.file] = str(copy)
    check.HARD_LIMIT = run_seconds
    gc.freeze()  # imported modules are never freed, so the collector can skip them
    gc.set_threshold(*GC_THRESHOLDS)
    memory_limit = _peak_memory() + MAX_MEMORY_BYTES
    _set_resource_limits()
    threading.Thread(target=_supervise, args=(memory_limit,), daemon=True).start()
    findings: dict[str, Finding] = {}
    with report_path.open("wb", buffering=0) as stream:

        def report(finding: Finding) -> None:
            count = sum(earlier.voids_result == finding.voids_result for earlier in findings.values())
            if finding.action not in findings and count < MAX_FINDINGS:
                findings[finding.action] = finding
                pickle.dump(finding, stream)

        code_name = submission.code_name(job.file)
        with watching_checker(code_name, parse(copy.read_bytes()), report):
            watch_events(code_name, report)
            result = check_stage(job)
        if _peak_memory() > memory_limit:
            os._exit(_EXIT_OUT_OF_MEMORY)
        reasons = [line.replace(os.path.join(copy.parent, ""), "") for line in result.reasons]  # its name is random
        pickle.dump(replace(result, reasons=reasons, page="", log=""), stream)
    os._exit(0)  # without waiting for the submission's threads


def _detach() -> None:
    """Leave the terminal, so that only the parent gets Ctrl-C, and the submission can neither read nor print."""
    if sys.platform != "win32":
        os.setsid()
    for number in (signal.SIGINT, *TERMINATION_SIGNALS):
        signal.signal(number, signal.SIG_DFL)
    faulthandler.disable()  # it may have its own copy of the standard error
    null = os.open(os.devnull, os.O_RDWR)
    for descriptor in (0, 1, 2):
        os.dup2(null, descriptor)
    # On Windows, the old streams expect a console or lack characters, so a `print` would fail the submission.
    sys.stdout = sys.stderr = os.fdopen(null, "w", encoding="utf-8", errors="replace")


def _set_resource_limits() -> None:
    if sys.platform == "win32":
        return
    import resource

    limits = {resource.RLIMIT_CORE: 0, resource.RLIMIT_FSIZE: MAX_FILE_BYTES}
    with suppress(OSError):  # only Linux has this file, and enforces the limit
        size = int(Path("/proc/self/statm").read_bytes().split()[0]) * resource.getpagesize()
        # This stops what is too fast for `_supervise`. Threads reserve far more addresses than they use.
        limits[resource.RLIMIT_AS] = size + 3 * MAX_MEMORY_BYTES
    for kind, limit in limits.items():
        with suppress(ValueError):  # a lower limit is already set
            resource.setrlimit(kind, (limit, limit))


def _peak_memory() -> int:
    if sys.platform == "win32":
        return 0
    import resource

    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


def _supervise(memory_limit: int) -> None:
    """End this process when it has used too much memory, or when the parent has been killed."""
    parent = multiprocessing.parent_process()
    while parent and parent.is_alive():
        if _peak_memory() > memory_limit:
            os._exit(_EXIT_OUT_OF_MEMORY)
        parent.join(0.1)
    _kill_group(os.getpid())
    os._exit(1)
