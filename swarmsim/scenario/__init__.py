"""The scenario language: turns a YAML file into a validated `Scenario`. This package does not use SimPy.

Read `loader.py` first. It builds a `Scenario` with these modules, and collects mistakes with `problems.py`:

    top_keys.py       seed, duration, without and so on       cluster_schema.py, hosts.py  the cluster
    stacks.py         the stacks at 0s                        deploys.py                   the stacks deployed later
    entries.py        the timeline                            schema.py, expectations.py   `expect`
    time_refs.py      times such as `crash + 5s`              selectors.py                 targets: `one of workers`
    resolved.py       the finished entries and expectations   cross_checks.py              checks across sections

Front ends load files through `run_spec.py`, which also applies the command-line options. For a stack file without a
scenario, it calls `stack_file.py`.

The subpackages are `compose` (stack files), `faults`, `steps` (operators' commands) and `docker_import` (scenarios from
a real swarm). Faults and steps share the base class in `action.py`. The `runner` package runs the result.
"""
