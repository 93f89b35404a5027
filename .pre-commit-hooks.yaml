# The hook for other repositories: docs/ci.md#a-pre-commit-hook
- id: swarmsim-plan
  name: swarmsim plan
  description: Predict what deploying a Docker stack will do, and fail if that is harmful.
  language: python
  language_version: python3.15  # otherwise pre-commit takes the Python that it runs on, which may be older
  entry: swarmsim plan
  args: [stack.yml, --from-git, HEAD]  # override these, and add your nodes
  # The changed files do not say which stack to plan: one may be an override, or a config file with any name.
  pass_filenames: false
  always_run: true
  stages: [pre-commit]
  minimum_pre_commit_version: "3.2.0"
