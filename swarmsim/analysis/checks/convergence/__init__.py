"""The check *convergence*, and the time that it allows (docs/checks.md#convergence). Read `check.py` first.

    check                      the verdict: whether the swarm converged in time, and stayed so
    watch                      follows the events, and knows whether the swarm has converged now
    slot_rules                 decides whether one slot or one service matches its spec
    releases                   finds paused updates whose new containers crash
    expected                   decides whether the file expects the state that does not converge
    slots, roles, leadership   the state that the watch tracks
    problems, verdict_texts    the wording of what is wrong with that state, and of the verdict
    bound, limits              the time allowed for convergence

The other modules each compute one part of the bound.

For a global service, the check counts the restart attempts without regard to `window`.
"""
