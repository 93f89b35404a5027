"""Makes sure that a plan fails for all lasting harm in its simulated deploys (`analysis/judging/harm.py`).

Most harm already has a finding, which knows the key to blame and the fix. The rest is stated as `run` states it.
"""

import re
from collections.abc import Iterator, Sequence

from swarmsim.advice.findings.finding import Basis, Finding
from swarmsim.advice.findings.kinds import OF_PLAN
from swarmsim.analysis.checks.harms import Harm, HarmKind
from swarmsim.analysis.judging.harm import one_of_each
from swarmsim.scenario.workload.facts import ServiceFacts
from .locations import about
from .planner import Plan


def harm_findings(plan: Plan, others: Sequence[Finding]) -> Iterator[Finding]:
    for harm in one_of_each(harm for rollout in plan.rollouts for harm in rollout.harms if harm.counts):
        if not any(_states(finding, harm, plan) for finding in others):
            cause, message = harm.causes[0], plan.hide_variables(harm.headline)
            for name in filter(None, (harm.service, harm.other)):
                message = re.sub(rf"\b{re.escape(name)}\b", plan.short_name(name), message, count=1)
            fix = f"{harm.advice}." if harm.advice else f"If that is intended, write x-sim: {{accept: {cause}}}."
            keys = {"subject": harm.kind.value, "basis": Basis.SIMULATED, "is_doubt": bool(harm.doubt)}
            rule = cause if cause in OF_PLAN else "no-start"
            yield about(plan, harm.service, "error", rule, message, harm.remark, fix=plan.hide_variables(fix), **keys)


def _states(finding: Finding, harm: Harm, plan: Plan) -> bool:
    """A warning is enough if it knows more than the run: that the nodes are made up, or that the harm is not new."""
    if {plan.short_name(harm.service), plan.short_name(harm.other)}.isdisjoint(finding.services):
        return False
    if finding.level == "error":
        return bool(harm.doubt) or not finding.is_doubt
    if finding.is_accepted:
        return finding.code in harm.causes
    is_guess = finding.code == "update-stuck" and bool(ServiceFacts(plan.after, harm.service).option_for_nodes)
    return (is_guess and harm.kind is HarmKind.REPLICAS) or finding.code == "no-route" == harm.causes[0]
