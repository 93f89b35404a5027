"""The scenario language: turns a YAML file into a validated `Scenario`. This package does not use SimPy.

Read `loader.py` first. It builds a `Scenario` with these modules, and collects mistakes with `problems.py`:

* `top_keys.py` reads the simple keys, such as `seed`. `cluster_schema.py` and `hosts.py` read `cluster`.
* `stacks.py` loads the stacks that are deployed at 0s, and `deploys.py` loads those that are deployed later.
* `entries.py` reads `timeline`. `schema.py` and `expectations.py` read `expect`. `resolved.py` defines their results.
* `time_refs.py` parses times such as `crash + 5s`, and `selectors.py` parses targets such as `one of workers`.
* `cross_checks.py` checks that the sections fit together.

Front ends load files through `run_spec.py`, which also applies the command-line options. For a stack file without a
scenario, it calls `stack_file.py`.

The subpackages are `compose` (stack files), `faults`, `steps` (operators' commands) and `docker_import` (scenarios from
a real swarm). Faults and steps share the base class in `action.py`. The `runner` package runs the result.
"""
