"""Excerpts and diffs quote the stack file, but never a value that could be a secret."""

import pytest

from swarmsim.advice.findings.excerpts import diff, excerpt, written
from swarmsim.scenario.compose.edits import paths_in
from swarmsim.scenario.compose.loader import load_stack
from swarmsim.scenario.compose.origin import file_contents

STACK = """\
x-common: {token: MARKER}
services:
  db:
    image: postgres:${TAG:-16}  # MARKER
    environment:
      - PASSWORD=MARKER
      - USER=${NAME:-MARKER}
      - "TYPO: MARKER"
    command: [postgres, --password, MARKER]
    entrypoint: run MARKER
    healthcheck: {test: [CMD, check, MARKER], interval: 5s}
    logging: {driver: splunk, options: {splunk-token: MARKER}}
    x-note: MARKER
    deploy:
      replicas: 1
      labels: {auth: MARKER, url: "http://${GIVEN}:MARKER@db"}
      placement:
        constraints: [node.labels.disk == ssd]
  labels: {image: nginx, environment: {labels: MARKER}, build: {context: MARKER, args: [A=MARKER]}, user: "${GIVEN}"}
volumes:
  data: {driver_opts: {o: password=MARKER}}
"""
DB = ("services", "db")


@pytest.fixture
def stack(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "shop.yml").write_text(STACK)
    return load_stack(["shop.yml"], name="shop", env={"GIVEN": "MARKER"})


@pytest.mark.parametrize(
    ("path", "line", "text"),
    [
        (("deploy", "placement", "constraints"), 18, "constraints: [node.labels.disk == ssd]"),
        (("deploy", "update_config", "order"), 14, "deploy:"),
        (("ports",), 3, "db:"),
        (("image",), 4, "image: postgres:${TAG:-16}"),
        (("environment",), 5, 'environment: [PASSWORD=…, "USER=${NAME}", …]'),
        (("environment", "USER"), 7, "- USER=${NAME}"),
        (("healthcheck",), 11, "healthcheck: {test: …, interval: 5s}"),
    ],
)
def test_an_excerpt_quotes_the_key_or_names_its_closest_parent(stack, path, line, text):
    quoted = excerpt(stack, (*DB, *path))
    assert (quoted.location, quoted.text) == (f"shop.yml:{line}", text)


def test_no_key_reveals_free_text_or_the_value_of_a_variable(stack):
    paths = [*paths_in(file_contents(stack)[0]), (*DB, "command", 2), (*DB, "environment", "PASSWORD"), ()]
    quoted = [(excerpt(stack, path), written(stack, path)) for path in paths]
    diffs = [diff(stack, [(path, None)]) for path in paths if len(path) > 1]
    assert "MARKER" not in repr([quoted, diffs, diff(stack, [((*DB, "environment", "NEW"), "MARKER")])])


def test_an_absent_key_has_no_written_value(stack):
    assert (written(stack, (*DB, "deploy", "replicas")), written(stack, (*DB, "deploy", "mode"))) == ("1", None)


def test_a_diff_has_the_parents_as_context_and_marks_the_new_ones(stack):
    settings = [
        ((*DB, "deploy", "replicas"), 2),
        ((*DB, "deploy", "update_config", "order"), "start-first"),
        ((*DB, "healthcheck", "interval"), "5s"),
        ((*DB, "entrypoint"), None),
    ]
    assert diff(stack, settings) == (
        "  db:",
        "    deploy:",
        "-     replicas: 1",
        "+     replicas: 2",
        "+     update_config:",
        "+       order: start-first",
        "-   entrypoint: …",
    )


def test_a_diff_of_an_override_keeps_the_items_of_a_list(stack):
    settings = [((*DB, "deploy", "placement", "constraints"), ["node.role == worker"])]
    assert diff(stack, settings)[-1].endswith("constraints: [node.role == worker]")
    assert diff(stack, settings, appends=True)[-1].endswith("[node.labels.disk == ssd, node.role == worker]")
