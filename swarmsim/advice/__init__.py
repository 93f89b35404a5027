"""The commands that advise an operator, and what only they use. Read `findings/finding.py` first.

survive/    `swarmsim survive`: tries failures on a stack file, and suggests fixes
plan/       `swarmsim plan`: predicts what a deploy replaces, and whether that does harm
why/        `swarmsim why` for a real swarm: finds the cause of what is wrong now, and tests the next step
harm.py     judges what each fix costs, for all three
impact/     how long an entry point is down, or a cluster such as etcd has no quorum
findings/   defines a finding and a fix, and writes them as text, Markdown and SARIF

A finding passes through these stages:

1. In `survive`, a `ServiceProblem` is what one trial did to one service.
2. A `Symptom` joins the problems of that service that have the same cause, from all trials.
3. A `SurveyFinding` joins the symptoms of the services that this cause affects.
4. A `Finding` is what the user reads, with the lines of the file. `plan` builds its findings directly in this form.

`why` has no file to point at, so it reports a `LiveFinding`, which is about a task or a node.

A proposed change has three stages:

1. In `survive`, a `Candidate` is a change that has yet to be tried.
2. A `Remedy` has the candidates that were chosen for one symptom, and their measured effect.
3. A `Fix` is what the user reads, once `harm.judged` has added its costs. `plan` and `why` start at this stage.
"""
