"""The examples in `--help`, and what `swarmsim` prints without arguments."""

FIRST_STEPS = """\
swarmsim simulates a Docker swarm. Try one of these; none of them needs Docker:

  swarmsim run worker-crash    Crash a worker, and see the replicas come back.
  swarmsim survive shop        Find the outages of a stack. Try your own file next.
  swarmsim learn               Learn Raft and reconciliation in a browser.

`swarmsim --help` lists all commands, and `swarmsim docs` the pages of the manual."""

#: A typical call of each command, without `swarmsim`.
EXAMPLES = {
    "plan": "plan shop-next --from shop --stack shop",
    "survive": "survive shop --managers 3 --workers 3",
    "run": "run shop --crash w1@10s+30s",
    "test": "test worker-crash --seeds 1..20",
    "validate": "validate shop",
    "import": "import --from-docker -o swarm.yaml",
    "times": "times --from-docker --stack shop -o times.yml",
    "new": "new my-scenario.yaml",
    "why": "why --from-docker shop_web",
    "diff": "diff worker-crash --seed 1 --seed 2",
    "sweep": "sweep worker-crash --set cluster.workers=3,5 --seeds 1..5",
    "replay": "replay trace.jsonl -o report.html",
    "serve": "serve --managers 3 --workers 2",
    "env": "env",
    "inject": "inject crash w1",
    "learn": "learn",
    "play": "play --raft",
    "experiment": "experiment V1",
    "site": "site public",
    "lab start": "lab start raft my-lab",
    "lab check": "lab check my-lab/raft.py --stage 1",
    "lab play": "lab play my-lab/raft.py",
    "lab grade": "lab grade raft submissions",
    "explore": "explore --seeds 1..20",
    "shrink": "shrink out/explore-2.yaml",
    "docs": "docs first-stack",
    "list": "list faults",
    "examples": "examples .",
    "schema": "schema",
}

#: The options that most users need. A command lists those that it has first, in this order.
COMMON_OPTIONS = ("--from-docker", "--from", "--from-git", "--crash", "--seed", "--seeds", "--set", "--all", "--html")
