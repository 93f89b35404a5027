r"""Plants small mistakes in the source, and reports those that no quick test finds (CONTRIBUTING.md).

One at a time, it shifts or negates each comparison, drops the last operand of each `and` and `or`, and deletes each
call. Digests and golden files do not count as tests. Without `--tests`, it uses all quick tests of the core.

If a surviving mistake changes behaviour, add a small test that takes its expected value from SwarmKit, the paper or the
manual. Delete a condition only if it never matters and does not mirror upstream.

To see whether CI has lost power, run it with `--marks 'not heavy and not nightly'`, and then try the survivors with
`--only FILE --marks 'heavy and not nightly'`. Each mistake that only the second run finds needs a small test.

This measures the regression suite, in about 20 minutes. `--only FILE` repeats the survivors of an earlier output.

    .venv/bin/python -m tests.mutation --seconds 90 \
        swarmsim/swarm/manager/orchestrator/{restart,update,replicated,global_service,job}.py \
        swarmsim/swarm/manager/orchestrator/{task_reaper,constraint_enforcer,task_init}.py \
        swarmsim/swarm/manager/{scheduler/{scheduler,filters},dispatcher/{dispatcher,assignments}}.py \
        swarmsim/swarm/manager/allocator/{allocator,ports}.py swarmsim/swarm/agent/{agent,worker,controller}.py \
        --tests tests/mutation/suite.py

`mistakes` lists and plants them, and `plugin` runs the tests. No file is changed: a mistake exists only in the memory
of a forked process, so a test that starts a new Python cannot find it.

Almost every test reaches the core, so choosing tests by line or function, as general tools do, would choose most of
them. One run with probes therefore notes the tests in which each mistake would change a value. Only those are tried.
So a dropped operand that matters only for its side effects can be listed although a test would find it.
"""
