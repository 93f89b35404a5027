# Copy this to .github/workflows in the template repository, and put the wheel beside the lab's files.
# Repeat the grading step for each stage, and add it to `runners` and `env`.
name: Autograding Tests
on: [push, repository_dispatch]
permissions: {checks: write, actions: read, contents: read}
jobs:
  run-autograding-tests:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: {python-version: "3.15"}
      - run: pip install ./swarmsim_docker-*.whl
      - id: elections
        uses: classroom-resources/autograding-command-grader@v1
        with: {test-name: elections, command: swarmsim lab check raft.py --stage elections, timeout: 5, max-score: 25}
      - uses: classroom-resources/autograding-grading-reporter@v1
        with: {runners: elections}
        env:
          ELECTIONS_RESULTS: ${{ steps.elections.outputs.result }}
