"""Checks the invariants that must hold whatever happens to a swarm (docs/checks.md#invariants).

`explore` judges generated scenarios by these invariants, and a scenario file selects them with `checks: invariants`.
The standard checks are too strict for such scenarios, because a random command may be refused or ask for the
impossible. Unlike the standard checks, invariants also inspect the simulated cluster and not only the trace.

Read `observer` first. After the run, `analysis.judging` uses the second group of modules.

    observer              passes each event to the monitors, and ends the run at the first violation
    monitors/             one invariant, or a group of them, per file
    store_view, active_faults, idle_leader    the state that the monitors share
    fit, time_limits      rules and constants that several invariants use
    user_invariants       runs the invariants that users write
    scope                 what a user's component changes about the invariants

    snapshot              the state of the swarm at the end of the run, or before its last command
    end_conditions        the violations at the end of a run, with `leaks`, `endpoints` and `log_replay`
    last_pause            the violations just before the last command, which that command might hide
    unsatisfiable         problems that no orchestrator could fix
    limitations/          problems from which a real swarm does not recover either
"""
