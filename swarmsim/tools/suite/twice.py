"""Implements `swarmsim test --twice`: repeats a run in a new interpreter with a different PYTHONHASHSEED."""

import os
import pickle
import subprocess
import sys

from swarmsim.bugs import describe_bug
from swarmsim.errors import SwarmsimError
from swarmsim.runner.batch.record import EXIT_USER_ERROR
from swarmsim.scenario.run_spec import RunSpec
from .results import SuiteRun

#: The subprocess prints the digest. On failure it exits like `swarmsim run`, and its last stderr line is the error.
_DIGEST_SCRIPT = """
import pickle, sys
from swarmsim.runner.batch.record import exit_code
from swarmsim.tools.suite.runs import run_one
record = run_one(*pickle.load(sys.stdin.buffer))
if not record.digest:
    print(record.reasons[0], file=sys.stderr)
    sys.exit(exit_code([record]))
print(record.digest)
"""


#: A subprocess that prints the whole trace instead.
_TRACE_SCRIPT = """
import pickle, sys
from swarmsim.runner.run import run
spec, seed = pickle.load(sys.stdin.buffer)
print("", *run(spec.load(), seed, gossip=False).trace.lines(), sep="\\n")
"""


def run_again(first: SuiteRun) -> None:
    """Repeat the run, and fail `first` unless the digests are equal."""
    try:
        digest = digest_in_subprocess(first.spec, first.seed)
    except Exception as error:
        is_user_error = isinstance(error, SwarmsimError)
        message = str(error) if is_user_error or type(error) is RuntimeError else describe_bug(error)
        first.state = "ERROR" if is_user_error else "BUG"
        first.twice = True
        first.reasons = [f"the second run of seed {first.seed}, in another process, failed: {message}"]
        return
    if first.digest != digest:
        first.state, first.twice = "DIFFERED", True
        first.reasons = [f"two runs of seed {first.seed} differed: digests {first.digest[:12]} and {digest[:12]}"]
        first.reasons += _first_difference(first.spec, first.seed)


def digest_in_subprocess(spec: RunSpec, seed: int | None) -> str:
    """Return the digest of the run in a new interpreter with a different hash seed.

    Raise `SwarmsimError` if the file can no longer be run, and `RuntimeError` if the subprocess prints no digest.
    """
    return _run_subprocess(_DIGEST_SCRIPT, spec, seed)


def _first_difference(spec: RunSpec, seed: int) -> list[str]:
    """Return the first difference as `swarmsim diff` shows it. Traces are not kept, so both runs are repeated."""
    from swarmsim.analysis.history import History
    from swarmsim.analysis.report.diff import first_exact
    from swarmsim.files import output_kind
    from swarmsim.runner.run import run
    from swarmsim.trace.reader import read_trace

    try:
        output = _run_subprocess(_TRACE_SCRIPT, spec, seed).splitlines()
        lines = [line for line in output if output_kind(line) == "trace"]  # a component may print, too
        first_history = run(spec.load(), seed, gossip=False).history
        difference = list(first_exact(first_history, History(read_trace(lines, spec.file))))
    except (SwarmsimError, RuntimeError) as error:
        return [f"repeating the two runs to compare them failed: {error}"]
    return difference or ["when they were repeated to compare them, they did not differ"]


def _run_subprocess(program: str, spec: RunSpec, seed: int | None) -> str:
    environment = {**os.environ, "PYTHONHASHSEED": "4711", "PYTHONIOENCODING": "utf-8"}
    command, arguments = [sys.executable, "-c", program], pickle.dumps((spec, seed))
    process = subprocess.run(command, env=environment, input=arguments, capture_output=True, check=False)
    if process.returncode == 0:
        return process.stdout.decode().strip()
    message = (process.stderr.decode(errors="replace").strip() or "it printed nothing").splitlines()[-1]
    if process.returncode == EXIT_USER_ERROR:
        raise SwarmsimError(message)
    raise RuntimeError(f"exit code {process.returncode}: {message}")
