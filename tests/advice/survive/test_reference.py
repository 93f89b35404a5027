"""Every finding, failure case, role and metric is described in the reference, and the measures' example is real."""

import re
from collections.abc import Callable

import swarmsim
from docs.generate import FOLDER, generate
from swarmsim.advice.findings import kinds
from swarmsim.analysis.history.metrics import METRICS
from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.scenario.survival.failure_cases import KINDS
from swarmsim.scenario.workload.roles import DESCRIPTIONS


def test_every_finding_has_exactly_one_section() -> None:
    names = re.findall(r"^### `(.+)`$", generate("findings"), re.MULTILINE)

    assert sorted(names) == sorted({*Cause, *kinds.OF_PLAN})


def test_no_entry_lacks_a_description() -> None:
    assert all(kinds.KINDS[cause].help for cause in Cause)
    assert all(kinds.KINDS[name].errors or kinds.KINDS[name].warnings for name in kinds.OF_PLAN)
    assert all(kind.description for kind in KINDS)
    assert all(DESCRIPTIONS[role] for role in WorkloadRole)
    assert all(metric.description for metric in METRICS.values())


def test_a_kind_of_failure_has_a_subject_if_its_cases_have_one() -> None:
    shop = swarmsim.load(FOLDER.parents[1] / "scenarios" / "shop.yml")

    assert not [case.name for kind in KINDS for case in kind.generate(shop) if bool(case.subject) != bool(kind.subject)]


def test_the_rows_on_the_page_about_measures_are_real(run: Callable[..., str]) -> None:
    page = (FOLDER.parent / "measures.md").read_text(encoding="utf-8")
    (options,) = re.findall(r"^swarmsim run shop (.*)$", page, re.MULTILINE)
    rows = re.findall(r"```text\n(.*?)```", page, re.DOTALL)[0]

    report = run("shop", options)

    assert not [row for row in rows.splitlines() if " ".join(row.split()) not in report]
