"""The commands that advise an operator, and what only they use. Read `findings/finding.py` first.

survive/    `swarmsim survive`: tries failures on a stack file, and suggests fixes
plan/       `swarmsim plan`: predicts what a deploy replaces, and whether that does harm
why/        `swarmsim why` for a real swarm: finds the cause of what is wrong now, and tests the next step
harm.py     judges what each fix costs, for all three
impact/     how long an entry point is down, or a cluster such as etcd has no quorum
findings/   defines a finding and a fix, and writes them as text, Markdown and SARIF
"""
