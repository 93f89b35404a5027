"""The scenario language: turns a YAML file into a validated `Scenario`. The `runner` package runs the result.

Read `loader.py` first. Front ends load files through `run_spec.py`, which also applies the command-line options. For a
stack file without a scenario, it calls `stack_file.py`. Faults and steps share the base class in `action.py`.
`portable.py` embeds a scenario's stack files, and leaves out their secrets, and `saved_failures.py` leaves them out of
the files that repeat failures. `catalogue.py` reads the facts about other software.

    language/       the keys that a scenario may have, and its syntax for times and targets
    sections/       reads and checks `cluster`, `timeline`, `expect` and the simple keys
    corrections/    adds the corrected entry, or an example, to an error
    deployment/     the stacks that a scenario deploys, and where their services fit
    options/        `--set`, variables and the other options that change a run
    files/          finds, recognizes and writes scenario files
    faults/         what can go wrong, such as a crash
    steps/          operators' commands, such as `scale`
    compose/        reads stack files
    workload/       what a stack's services do and store
    survival/       the failures that `swarmsim survive` tries
    docker_import/  builds a scenario from a real swarm
"""
