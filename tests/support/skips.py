"""Lists the reasons for which CI may skip a test. Any other skip fails there, so none goes unnoticed."""

import pytest

#: The start of each reason, with why CI accepts it.
ALLOWED = {
    "Python for Windows has no Unix sockets": "`serve` points to WSL there",
    "root may read everything": "CI may run as root",
    "no conformance harness in": "etcd's test data is not part of the repository",
    "a manual change is only in the dump": "the other case of the same recording covers it",
    "this docker CLI cannot wait for a stack's removal": "Debian 12 has client 20.10",
    "needs Docker's client 28; there is no micromamba": "test_stacks.py still compares with that client's recordings",
}


def fail_unless_listed(report: pytest.TestReport) -> None:
    if not report.skipped or hasattr(report, "wasxfail"):
        return
    assert isinstance(report.longrepr, tuple)
    reason = report.longrepr[2].removeprefix("Skipped: ")
    if not reason.startswith(tuple(ALLOWED)):
        report.outcome = "failed"
        report.longrepr = (
            f"skipped in CI: {reason}\nInstall what it needs in .ci/run, or list it in tests/support/skips.py."
        )
