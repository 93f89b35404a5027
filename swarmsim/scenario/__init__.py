"""The scenario language: turns a YAML file into a validated `Scenario`. This package does not use SimPy.

Read `loader.py` first. It validates a file against the models in `schema.py` and collects mistakes with `problems.py`.
`entries.py` and `expectations.py` then resolve the names in the timeline and in `expect`, using `time_refs.py` for
times such as `crash + 5s` and `selectors.py` for targets such as `one of workers`. Front ends load files through
`run_spec.py`, which also applies the command-line options.

The subpackages are `compose` (stack files), `faults`, `steps` (operators' commands) and `docker_import` (scenarios from
a real swarm). The `runner` package runs the result.
"""
