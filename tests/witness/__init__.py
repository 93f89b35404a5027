"""A witness of the simulated hosts, which tests swarmsim's verdicts and measures. Read `compare.py` first.

It reads neither the trace nor `swarmsim.analysis`. `sampler` looks at the containers, the leader, the store and each
node's gossip state after every microsecond in which something happens, so no case is too close to call. Only the times
and targets of entries and of `steady` come from the runner. `witness` then says which replicas are up, by name.

What it saw is compared with swarmsim's answers in four ways:

- `judge` applies the documented rules, which are in docs/scenarios.md#expectations and in the docstrings of
  `analysis.checks`, `analysis.history` and `trace`. Both sides must give the same verdicts, caveats about routes,
  and times down, degraded, unreachable, partly unreachable and to recovery.
- `promises` knows no rules. Two programs that follow one rule agree even if that rule is wrong, so this module only
  checks that nothing passes while a replica was gone for too long. It also covers `lost` and `convergence`.
- `counting` does not even know which replicas are desired, which `promises` learns from `witness`. It only counts
  containers, so it cannot share a wrong definition of an outage with swarmsim.
- `triggers` finds when each `when` should have fired.

`node_views` reads `role`, `gossip` and `caught_up` from the machines, and `repairs` works out what `recover` and `heal`
end. Both have generated cases of their own, in the tests of the same names.

`harm` is the exception, and reads the raw trace. It finds lasting harm for `tests/laws/test_lasting_harm.py`.

A comparison finds only what its cases contain. `whole_language` therefore uses every kind of trigger, expectation,
service mode and restart policy, and aims faults at the microsecond of other changes. `test_coverage.py` lists what is
left out. Each case has over 30 expectations, many with a deadline on a change or one microsecond beside it.

The witness does not know what is untested. Such an expectation must pass for the witness, and is compared again with
`nothing_happens`. Where only the trace has the answer, the two sides may differ. docs/reference/laws.md names these
exceptions, and `compare.disagreements` counts them.

CI runs a few seeds, `make nightly` about 100, and `make search` 100 new ones. `python -m tests.witness.compare 1..2000`
takes about half an hour, and prints each disagreement with the command that repeats it.
"""
