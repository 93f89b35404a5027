"""The guard refuses every daemon but the simulated ones.

Even with a broken guard, these tests reach only their own sockets. A test that can lead to the default daemon uses a
`docker` that only logs its calls, or an SDK whose default is the test's socket.
"""

import hashlib
import json
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from swarmsim.tools.scripts.testing import ServedSwarm
from tests.tools.scripts.runs import printed_command

needs_cli = pytest.mark.skipif(not shutil.which("docker"), reason="needs the docker CLI")
REFUSED = "swarmsim: refused: the command "


class Bystander:
    """A listening socket that stands for a real daemon."""

    def __init__(self, listener: socket.socket, url: str) -> None:
        self.listener, self.url = listener, url
        listener.setblocking(False)

    @property
    def was_contacted(self) -> bool:
        try:
            self.listener.accept()[0].close()
        except BlockingIOError:
            return False
        return True


@pytest.fixture
def other() -> Iterator[Bystander]:
    path = os.path.join(os.environ["XDG_RUNTIME_DIR"], "other.sock")
    with socket.create_server(path, family=socket.AF_UNIX) as listener:
        yield Bystander(listener, f"unix://{path}")


def write_program(path: Path, text: str) -> None:
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def write_context(config: Path, name: str, url: str) -> None:
    folder = config / "contexts" / "meta" / hashlib.sha256(name.encode()).hexdigest()
    folder.mkdir(parents=True)
    (folder / "meta.json").write_text(
        json.dumps({"Name": name, "Metadata": {}, "Endpoints": {"docker": {"Host": url}}})
    )


def install_fakes(folder: Path, patch: pytest.MonkeyPatch) -> None:
    """Put programs first on PATH that print their call instead of contacting a daemon."""
    for name in ("docker", "docker-compose", "sudo", "doas"):
        write_program(folder / "bin" / name, f'echo "real {name} $*"')
    patch.setenv("PATH", f"{folder / 'bin'}{os.pathsep}{os.environ['PATH']}")


class Shell:
    """Runs lines of shell with the fakes, in the environment of a swarm."""

    def __init__(self, folder: Path, swarm: ServedSwarm) -> None:
        self.folder = folder
        addresses = {"OTHER": f"unix://{folder}/other.sock", "W1": swarm.docker_host("w1")}
        sockets = os.path.dirname(addresses["W1"].removeprefix("unix://"))
        self.environ = {**swarm.environ(), **addresses, "SOCKETS": sockets, "HOME": str(folder)}
        config = Path(self.environ["DOCKER_CONFIG"])
        for store in (config, folder / "home" / ".docker"):
            write_context(store, "prod", addresses["OTHER"])
        write_context(config, "worker", addresses["W1"])
        (folder / "home" / ".docker" / "config.json").write_text('{"currentContext": "prod"}')
        (folder / "link.sock").symlink_to(f"{sockets}/w1.sock")
        write_program(folder / "inner.sh", "docker ps")

    def __call__(self, line: str, shell: str = "sh") -> subprocess.CompletedProcess[str]:
        command = [shell, "-c", line]
        return subprocess.run(command, env=self.environ, cwd=self.folder, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    folder = tmp_path_factory.mktemp("guard")
    with pytest.MonkeyPatch.context() as patch:
        install_fakes(folder, patch)
        allowed = ["ssh://ci@builder.invalid", "tcp://builder.invalid:2375"]
        swarm = ServedSwarm(managers=1, workers=1, paused=True, allow_daemons=allowed)
        lines = Shell(folder, swarm)
    with swarm:
        yield lines


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("DOCKER_HOST=$OTHER docker ps", "other.sock, which DOCKER_HOST names"),
        ("DOCKER_HOST= docker ps", "DOCKER_HOST is not set"),
        ("unset DOCKER_HOST; docker ps", "DOCKER_HOST is not set"),
        ("DOCKER_HOST=unix://$SOCKETS/../m1.sock docker ps", "DOCKER_HOST names"),
        ("DOCKER_HOST=unix://$SOCKETS/docker.sock docker ps", "DOCKER_HOST names"),
        ("DOCKER_HOST=ssh://prod.invalid docker ps", "ssh://prod.invalid"),
        ("DOCKER_HOST=$OTHER docker -c default ps", "DOCKER_HOST names"),
        ("docker -H $OTHER ps", "-H names"),
        ("docker -H$OTHER ps", "-H names"),
        ("docker -H=$OTHER ps", "-H names"),
        ("docker -DH $OTHER ps", "-H names"),
        ("docker --host=$OTHER ps", "-H names"),
        ("docker -l context --tls=false --host $OTHER ps", "-H names"),
        ("docker -H $W1 -H $OTHER ps", "-H names"),
        ("docker -H '' ps", "/var/run/docker.sock"),
        ("docker -v -H $OTHER ps", "-H names"),
        ("docker -H builder.invalid:2376 ps", "tcp://builder.invalid:2376"),
        ("docker -c prod ps", "the context `prod` names"),
        ("docker -c worker --context=prod ps", "the context `prod` names"),
        ("docker -c unknown ps", "did not create"),
        ("DOCKER_CONTEXT=prod docker ps", "the context `prod` names"),
        ("DOCKER_HOST= DOCKER_CONTEXT=prod docker ps", "the context `prod` names"),
        ("DOCKER_HOST= docker --config home/.docker ps", "the context `prod` names"),
        ("DOCKER_HOST= DOCKER_CONFIG=home/.docker docker ps", "the context `prod` names"),
        ("DOCKER_HOST= DOCKER_CONFIG= HOME=home docker ps", "the context `prod` names"),
        ("docker --remote ps", "cannot tell"),
        ('/usr/bin/env -i PATH="$PATH" docker ps', "DOCKER_HOST is not set"),
        ("env -i PATH=$HOME/bin docker ps", "DOCKER_HOST is not set"),
        ("env - PATH=$HOME/bin ./inner.sh", "DOCKER_HOST is not set"),
        ("env -u DOCKER_HOST PATH=$HOME/bin docker ps", "DOCKER_HOST is not set"),
        ("docker-compose -f a.yml -H $OTHER up", "-H names"),
        ("DOCKER_HOST=$OTHER docker-compose up", "DOCKER_HOST names"),
        ("sudo docker ps", "through sudo"),
        ("sudo -E docker ps", "through sudo"),
        ("sudo -u deploy -- docker ps", "through sudo"),
        ("sudo -nEuroot --group wheel --preserve-env=A A=1 docker ps", "through sudo"),
        ("sudo -iu deploy docker ps", "through sudo"),
        ("sudo $HOME/bin/docker ps", "through sudo"),
        ("sudo sh -c 'docker ps'", "through sudo"),
        ("echo docker ps | SHELL=sh sudo -s", "through sudo"),
        ("sudo ./inner.sh", "through sudo"),
        ("sudo env -i PATH=$HOME/bin DOCKER_HOST=$W1 docker ps", "through sudo"),
        ("doas -u root docker ps", "through doas"),
    ],
)
def test_another_daemon_is_refused_however_it_is_named(shell: Shell, line: str, reason: str) -> None:
    done = shell(line)

    assert done.returncode == 1, done
    assert done.stdout == "", done
    assert REFUSED in done.stderr, done
    assert reason in done.stderr, done


@pytest.mark.parametrize(
    "line",
    [
        "docker ps",
        "docker run image -H x --context prod",
        "docker stack deploy -c prod shop",
        "DOCKER_HOST=$W1 docker ps",
        "DOCKER_HOST=$OTHER docker -H $W1 ps",
        "DOCKER_HOST=unix://link.sock docker ps",
        "DOCKER_HOST=$OTHER docker --context worker ps",
        "DOCKER_CONTEXT=unknown docker ps",
        "docker --config home/.docker ps",
        "docker -c default -D ps",
        "DOCKER_HOST= docker --version",
        "DOCKER_HOST= docker context ls",
        "docker context create a --docker host=$OTHER",
        "docker -H ssh://root@builder.invalid build .",
        "DOCKER_HOST=builder.invalid:2375 docker build .",
        "env -i PATH=$HOME/bin DOCKER_HOST=$W1 docker ps",
        "DOCKER_HOST= docker-compose -f a.yml config",
    ],
)
def test_a_call_that_reaches_no_other_daemon_goes_ahead(shell: Shell, line: str) -> None:
    done = shell(line)

    assert done.returncode == 0, done
    assert done.stdout.startswith("real docker"), done
    assert done.stderr == "", done


def test_the_usual_call_starts_no_python(shell: Shell) -> None:
    traces = [shell(f"sh -x $(command -v docker) {arguments}").stderr for arguments in ("ps", "-D ps")]

    assert [sys.executable in trace for trace in traces] == [False, True]


@pytest.mark.parametrize("url", ["ssh://me:hunter2@a.invalid", "tcp://hunter2/@a.invalid:1", "a.invalid:1/?hunter2"])
def test_a_refusal_shows_no_credentials(shell: Shell, url: str) -> None:
    message = shell(f"docker -H '{url}' ps").stderr

    assert "://a.invalid" in message
    assert "hunter2" not in message


@pytest.mark.parametrize(
    ("line", "code", "output"),
    [
        ("sudo -n -u root A='b c' sh -c 'echo $A; exit 3'", 3, "b c\n"),
        ("echo docker | sudo cat", 0, "docker\n"),
        ("sudo -v", 0, ""),
        ("sudo -l echo ran", 0, ""),
        ("sudo -D / echo ran", 1, ""),
    ],
)
def test_sudo_runs_other_programs_without_the_real_sudo(shell: Shell, line: str, code: int, output: str) -> None:
    done = shell(line)

    assert done.returncode == code
    assert done.stdout == output
    assert REFUSED not in done.stderr


@pytest.mark.parametrize(
    "arguments",
    [
        "-i A=1",
        "-i",
        "-u W1 sh -c 'echo ${W1-unset} $PATH $PYTHONPATH'",
        "A='1  2' printenv A",
        "-i A=1 printf '[%s]' -i '' PATH=x",
        "-- sh -c 'exit 7'",
        "bash -c greet",
        "no-such-program",
    ],
)
def test_env_behaves_like_the_original(shell: Shell, arguments: str) -> None:
    start = "greet() { echo hello; }; export -f greet;"

    ours, original = (shell(f"{start} {program} {arguments}", "bash") for program in ("env", "/usr/bin/env"))

    assert (ours.returncode, ours.stdout) == (original.returncode, original.stdout)


def test_an_emptied_environment_still_finds_the_guard(shell: Shell) -> None:
    assert shell("env -i sh -c 'command -v docker'").stdout == shell("command -v docker").stdout


# -- the record of a run --
def finish(script: str) -> Any:
    """Run a script against a new swarm, and return the `FinishedCommand`."""
    with ServedSwarm(managers=1, workers=0) as swarm:
        return swarm._call(swarm._session.run(["sh", "-c", script]))


def test_a_command_is_stopped_at_its_first_refusal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_fakes(tmp_path, monkeypatch)

    finished = finish("until sudo docker ps 2>/dev/null; do sleep 1; done")

    assert ["through sudo" in escape for escape in finished.escapes] == [True]
    assert (finished.hung_after, finished.ended_at - finished.started_at < 1_000_000) == (None, True)


def test_a_refusal_in_a_copy_names_the_real_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_fakes(tmp_path, monkeypatch)
    monkeypatch.chdir(tmp_path)
    with ServedSwarm(managers=1, workers=0) as swarm:
        finished = swarm._call(swarm._session.run(["sh", "-c", "docker -H unix://$PWD/a.sock ps"], in_copy=True))

    assert f"--allow-daemon unix://{tmp_path}/a.sock " in finished.escapes[0]


def test_a_run_has_only_its_own_refusals(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_fakes(tmp_path, monkeypatch)
    with ServedSwarm(managers=1, workers=0) as swarm:
        subprocess.run(["sudo", "docker", "ps"], env=swarm.environ(), check=False)

        runs = [swarm._call(swarm._session.run(line.split())) for line in ("sudo true", "docker -c a ps", "docker ps")]

    assert [len(finished.escapes) for finished in runs] == [0, 1, 0]


# -- the hosts of the server --
@pytest.mark.parametrize("port", [None, 0])
def test_a_host_that_is_added_later_is_usable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, port: int | None
) -> None:
    install_fakes(tmp_path, monkeypatch)
    with ServedSwarm(managers=1, workers=0, port=port) as swarm:
        swarm.inject("join", "w9")
        url = swarm.docker_host("w9").replace("tcp://127.0.0.1", "localhost")

        assert subprocess.call(["docker", "-H", url, "ps"], env=swarm.environ()) == 0


def test_each_of_two_servers_has_its_own_guard(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_fakes(tmp_path, monkeypatch)
    with ServedSwarm(managers=1, workers=0, port=0) as first:
        monkeypatch.setenv("PATH", first.environ()["PATH"])  # as the fixture does
        with ServedSwarm(managers=1, workers=0, port=0) as second:
            calls = [(swarm, target.docker_host()) for swarm in (first, second) for target in (first, second)]

            codes = [subprocess.call(["docker", "-H", url, "ps"], env=swarm.environ()) for swarm, url in calls]

    assert codes == [0, 1, 1, 0]


@needs_cli
@pytest.mark.parametrize(
    "script",
    [
        "DOCKER_HOST={url} timeout 1 docker node ls",
        "docker context create prod --docker host={url} && timeout 1 docker --context prod node ls",
        "docker context create aa --docker host={url} && docker context use aa && DOCKER_HOST= timeout 1 docker info",
        "export DOCKER_HOST={url}; timeout 1 docker context ls && docker -v && timeout 1 docker node ls",
    ],
)
def test_the_real_cli_does_not_contact_another_daemon(other: Bystander, script: str) -> None:
    finished = finish(script.format(url=other.url))

    assert ([other.url in escape for escape in finished.escapes], other.was_contacted) == ([True], False)


# -- the Python SDK --
SDK_SCRIPT = """
import os, sys
assert "docker" not in sys.modules
import docker
other, own = sys.argv[1], os.environ["DOCKER_HOST"]
docker.utils.utils.DEFAULT_UNIX_SOCKET = "http+" + other
assert docker.utils.parse_host(None) == "http+" + other
try:
    {}
except docker.errors.DockerException as error:
    print(error)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    "statement",
    [
        "docker.DockerClient(base_url=other, timeout=1)",
        "docker.APIClient(other.replace(':///', '://'), timeout=1)",
        "docker.APIClient(timeout=1)",
        "os.environ['DOCKER_HOST'] = other; docker.from_env(timeout=1)",
        "del os.environ['DOCKER_HOST']; docker.from_env(timeout=1)",
        "os.environ.clear(); docker.APIClient(other, timeout=1)",
        "docker.APIClient(docker.ContextAPI.create_context('a', host=other).Host, timeout=1)",
    ],
)
def test_the_sdk_is_refused_even_if_the_script_hides_the_error(other: Bystander, statement: str) -> None:
    pytest.importorskip("docker")
    with ServedSwarm(managers=1, workers=0) as swarm:
        finished = swarm._call(swarm._session.run([sys.executable, "-c", SDK_SCRIPT.format(statement), other.url]))

    assert (["Python SDK" in escape for escape in finished.escapes], other.was_contacted) == ([True], False)


@pytest.mark.slow
@pytest.mark.parametrize("scheme", ["tcp", "ssh"])
def test_the_sdk_is_refused_over_the_network(other: Bystander, scheme: str) -> None:
    pytest.importorskip("docker")
    with socket.create_server(("127.0.0.1", 0)) as listener, ServedSwarm(managers=1, workers=0, port=0) as swarm:
        remote = Bystander(listener, f"{scheme}://127.0.0.1:{listener.getsockname()[1]}")
        script = SDK_SCRIPT.format(f"docker.APIClient({remote.url!r}, timeout=1)")

        output = subprocess.check_output([sys.executable, "-c", script, other.url], env=swarm.environ(), text=True)

        assert output.startswith(REFUSED)
        assert remote.was_contacted is False


def test_the_sdk_reaches_only_simulated_and_allowed_daemons(other: Bystander) -> None:
    pytest.importorskip("docker")
    with ServedSwarm(managers=2, workers=0, port=0) as builder:
        statement = f"""for url in (own, "{builder.docker_host()}", other):
        print(len(docker.APIClient(url, timeout=5).nodes()))"""
        with ServedSwarm(managers=1, workers=0, allow_daemons=builder.docker_host()) as swarm:
            command = [sys.executable, "-c", SDK_SCRIPT.format(statement), other.url]

            lines = subprocess.check_output(command, env=swarm.environ(), text=True).splitlines()

    assert lines[:2] == ["1", "2"]
    assert lines[2].startswith(REFUSED)
    assert other.was_contacted is False


# -- the options --
@needs_cli
@pytest.mark.slow
def test_the_printed_command_keeps_the_options(cli: Any) -> None:
    Path("one.yaml").write_text("cluster: {managers: 1}\n")
    with ServedSwarm(managers=["builder"], workers=0) as builder:
        url = builder.docker_host()
        script = f"sh -c 'docker -H {url} node ls; docker node ls; exit 3'"

        _, output = cli(f"run one.yaml --allow-daemon {url} --no-copy -- {script}")
        _, repeated = cli(printed_command(output))

    assert "command.copy_folder=false" in printed_command(output)
    assert "builder" in output
    assert "builder" in repeated
    assert REFUSED not in output + repeated


@pytest.mark.parametrize("name", ["run", "test", "explore", "shrink", "serve"])
def test_allow_daemon_needs_a_command_and_an_address(cli: Any, name: str) -> None:
    without_command = cli(f"{name} shop.yml --allow-daemon ssh://builder.invalid")
    without_address = cli(f"{name} shop.yml --allow-daemon '' -- true")

    assert without_command[0] == 2
    assert "add -- COMMAND" in without_command[1]
    assert without_address[0] == 2
    assert "needs an address" in without_address[1]
