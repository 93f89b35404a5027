"""`swarmsim serve`, `env` and `inject` as separate processes, and the tutorial with the real docker CLI."""

import os
import re
import signal
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from swarmsim.cli.app import main
from swarmsim.cli.commands.inject import _parse_fault
from swarmsim.scenario.faults import FAULTS
from tests.tools.serve.clients import ROOT, TIMEOUT, needs_cli, with_swarmsim


class Shell:
    def __init__(self, folder: Path) -> None:
        self.folder, self.environ = folder, with_swarmsim(folder)

    def __call__(self, script: str) -> tuple[int, str]:
        done = subprocess.run(
            ["bash", "-c", script],
            cwd=self.folder,
            env=self.environ,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=300,
            check=False,
        )
        return done.returncode, done.stdout

    @contextmanager
    def serving(self, command: str) -> Iterator[subprocess.Popen[str]]:
        with subprocess.Popen(
            ["bash", "-c", f"exec {command}"],
            cwd=self.folder,
            env=self.environ,
            stdout=subprocess.PIPE,
            text=True,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509
        ) as server:
            try:
                assert any(line.startswith("Ready") for line in server.stdout or ())
                yield server
            finally:
                server.terminate()


@pytest.fixture
def sh(tmp_path: Path) -> Shell:
    return Shell(tmp_path)


def test_the_options_of_inject_are_the_settings_of_a_fault() -> None:
    assert _parse_fault("crash", ["one", "of", "workers", "--for=30s", "--torn"]) == {
        "crash": "one of workers",
        "for": "30s",
        "torn": True,
    }
    assert _parse_fault("partition", ["m1,m2", "--peers", "m3"]) == {"partition": ["m1", "m2"], "peers": "m3"}
    assert all(_parse_fault(fault.verb, ["w1"]) == {fault.verb: "w1"} for fault in FAULTS)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("inject crsh w1", "did you mean `crash`?"),
        ("inject crash --for 3s", "the target is missing"),
        ("inject step", "usage: swarmsim inject step DURATION"),
        ("inject pause", "no server is running"),
        ("serve --hosts a,b --workers 2", "cannot be combined"),
        ("serve --speed 0", "speed must be between"),
        ("serve --x-sim web=strat:1s", "unknown key"),
        ("serve --stack shop", "no file is named"),
        ("serve --set cluster.wokers=2", "did you mean `workers`?"),
        ("serve --", "a command is missing"),
        ("serve -- ./no-such-script", "cannot be run"),
        (f"serve --socket-dir $XDG_RUNTIME_DIR/{'x' * 100}", "choose a shorter --socket-dir"),
    ],
)
def test_mistakes_are_explained(arguments: str, message: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(os.path.expandvars(arguments).split()) == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(("arguments", "fails"), [("m1", True), ("m1 m2", True), ("--socket", True), ("--help", False)])
def test_env_points_to_no_daemon_after_any_mistake(
    arguments: str, fails: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["env", *arguments.split()]) == 2 * fails
    assert ("swarmsim-env-failed" in capsys.readouterr().out) == fails


def test_a_file_in_the_place_of_a_socket_is_kept(capsys: pytest.CaptureFixture[str]) -> None:
    folder = Path(os.environ["XDG_RUNTIME_DIR"]) / "sockets"
    folder.mkdir()
    (folder / "w1.sock").write_text("mine")

    assert main(["serve", "--socket-dir", str(folder)]) == 2
    assert "is not replaced" in capsys.readouterr().err
    assert [(file.name, file.read_text()) for file in folder.iterdir()] == [("w1.sock", "mine")]


@pytest.mark.slow
def test_a_failed_env_does_not_leave_the_shell_on_its_old_daemon(sh: Shell) -> None:
    _, output = sh('eval "$(swarmsim env m1)" || echo "failed with $DOCKER_HOST"')

    assert "failed with unix:///swarmsim-env-failed" in output


@pytest.mark.slow
def test_ctrl_c_removes_the_sockets_and_saves(sh: Shell) -> None:
    folder = Path(os.environ["XDG_RUNTIME_DIR"]) / "my sockets"
    with sh.serving(f"swarmsim serve --paused --socket-dir '{folder}' -o saved.yaml") as server:
        assert sh('eval "$(swarmsim env w2)"; echo $DOCKER_HOST')[1] == f"unix://{folder}/w2.sock\n"
        assert "already running" in sh(f"swarmsim serve --socket-dir '{folder}'")[1]
        assert sh("swarmsim inject crash w2 --for 30s")[1].endswith("crash w2 for 30s\n")
        assert "paused (speed 3)" in sh("swarmsim inject speed 3")[1]
        assert "in force" not in sh("swarmsim inject step 5m")[1]
        assert sh("swarmsim inject report")[0] == 0

        server.send_signal(signal.SIGINT)

        assert server.wait(TIMEOUT) == 130
    assert not folder.exists()
    digest = re.findall(r"Digest (\w+)", (sh.folder / "saved.yaml").read_text())[0]
    assert f"digest {digest}" in sh("swarmsim run -q saved.yaml")[1]


@pytest.mark.slow
def test_the_viewer_shows_the_served_swarm_to_its_owner_only(sh: Shell) -> None:
    with subprocess.Popen(["swarmsim", "serve", "--view"], env=sh.environ, stdout=subprocess.PIPE, text=True) as server:
        try:
            url = next(line for line in server.stdout or () if line.startswith("Watch")).split()[-1]
            sh("swarmsim inject crash w2")
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"{url}api", b'{"op": "open"}') as answer:
                assert b"crash" in answer.read()
            with pytest.raises(urllib.error.HTTPError, match="403"):
                opener.open(urllib.request.Request(url, headers={"Origin": "http://example.com"}))
        finally:
            server.terminate()


@pytest.mark.slow
def test_more_hosts_than_open_files_are_refused_or_get_a_higher_limit(sh: Shell) -> None:
    assert sh("ulimit -Sn 64; swarmsim serve --workers 100 -- swarmsim inject crash w1 --for 1s")[0] == 0
    assert "ulimit -n" in sh("ulimit -n 64; swarmsim serve --workers 100 -- true")[1]


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(
    ("options", "script", "code", "text"),
    [
        ("", "docker service create -d nginx", 0, "PASS: the built-in checks passed"),
        ("", "docker service rm nothing || exit 7", 1, "exited with code 7"),
        ("--x-sim 'nginx=fail: start'", "docker service create -d nginx", 1, "again: swarmsim run out/served.yaml"),
        ("--hosts 1", "docker swarm init; docker service create -d nginx; docker swarm leave -f", 0, "have left"),
        ("--hosts 1 --missing x", "docker swarm init; docker service create -d x; docker swarm leave -f", 1, "FAIL"),
        (
            "--hosts 1",
            "docker swarm init; docker swarm leave -f; docker network create a",
            0,
            "PASS: the built-in checks passed",
        ),
        ("--managers 1", "docker swarm leave -f", 1, "no manager leads"),
    ],
)
def test_serve_fails_if_the_command_or_a_check_does(sh: Shell, options: str, script: str, code: int, text: str) -> None:
    exit_code, output = sh(f"swarmsim serve --paused {options} -- sh -c '{script}'")

    assert exit_code == code, output
    assert text in output, output
    assert (sh.folder / "out" / "served.yaml").exists() == bool(code)


@pytest.mark.slow
@needs_cli
def test_stack_rm_ends_when_it_has_counted_the_tasks(sh: Shell) -> None:
    if "--detach" not in sh("docker stack rm --help")[1]:
        pytest.skip("this docker CLI cannot wait for a stack's removal")
    (sh.folder / "shop.yml").write_text("services: {web: {image: nginx, deploy: {replicas: 30}}}")
    script = [
        "docker stack deploy -c shop.yml shop",
        "swarmsim inject step 1m",
        "swarmsim inject kill web.1",
        "swarmsim inject step 1m",
        f"timeout {TIMEOUT} docker stack rm -d=false shop",
    ]

    code, output = sh(f"swarmsim serve --paused -- sh -c '{' && '.join(script)}'")

    assert code == 0, output


@pytest.mark.slow
@needs_cli
def test_the_cli_waits_until_a_service_has_converged(sh: Shell) -> None:
    script = "docker service create --name web --replicas 3 --update-monitor 1s nginx"

    code, output = sh(f"swarmsim serve --speed 20 -- {script}")

    assert code == 0, output
    assert "3 out of 3 tasks" in output, output
    assert "converged" in output, output


@pytest.mark.slow
@needs_cli
def test_inspect_finds_secrets_and_stats_says_that_it_is_not_simulated(sh: Shell) -> None:
    script = [
        "echo a | docker secret create key -",
        "docker inspect --format found:{{.Spec.Name}} key",
        "docker service create -d --mode global nginx",
        "swarmsim inject step 10s",
        "! docker stats",
    ]

    code, output = sh(f"swarmsim serve --paused -- sh -c '{' && '.join(script)}'")

    assert code == 0, output
    assert "found:key" in output, output
    assert "is not simulated" in output, output


def pattern(shown: str) -> str:
    """Return a regex for the shown output, in which IDs may differ and `...` matches any text."""
    parts = [r"\w+" if re.fullmatch(r"(?=.*\d)([0-9a-z]{12}|[0-9a-z]{25})", w) else re.escape(w) for w in shown.split()]
    return re.sub(r" ?\\\.\\\.\\\. ?", ".*", " ".join(parts))


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize("file", ["docs/docker-tutorial.md", "tests/tools/serve/cli_session.md"])
def test_tutorial_works_as_written(sh: Shell, file: str) -> None:
    """Each command prints what the page shows below it, and fails only if the page shows an error.

    The clock is stopped, so that the result does not depend on how long each command takes.
    """
    page = (ROOT / file).read_text(encoding="utf-8")
    page = page.replace("running at speed 5", "paused (speed 5)")
    (sh.folder / "shop.yml").write_text(re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)[0])
    blocks = "".join(re.findall(r"```console\n(.*?)```", page, re.DOTALL))
    (serve, _), *steps = [step.partition("\n")[::2] for step in re.split(r"(?m)^\$ ", blocks)[1:]]

    with sh.serving(f"{serve} --paused"):
        _, output = sh("".join(f'{command}\necho "@@$?@@"\n' for command, _ in steps))

    results = re.findall(r"(.*?)@@(\d+)@@\n", output, re.DOTALL)
    for (command, shown), (printed, code) in zip(steps, results, strict=True):
        assert re.fullmatch(pattern(shown), " ".join(printed.split())), f"$ {command}\n{printed}"
        assert (code != "0") == shown.startswith(("Error", "Cannot")), f"$ {command}\n{printed}"


@pytest.mark.slow
@needs_cli
def test_the_example_catches_the_naive_deploy_script_and_accepts_the_fix(sh: Shell) -> None:
    assert sh("swarmsim examples .")[0] == 0
    script = sh.folder / "examples" / "deploy-script" / "deploy.sh"
    command = f"cd examples/deploy-script && PYTHONPATH='{ROOT}' '{sys.executable}' -m pytest -q -p no:cacheprovider"

    _, output = sh(command)
    assert "FAILED test_deploy.py::test_success_means_that_the_new_image_runs" in output
    assert "1 failed, 1 passed" in output
    assert "rollback" in output.partition("swarmsim report")[2]

    script.write_text(script.read_text().replace("        *completed)", "rollback_completed) exit 1 ;;\n*completed)"))
    assert "2 passed" in sh(command)[1]
