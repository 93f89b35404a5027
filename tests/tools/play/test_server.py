"""The server of `swarmsim play` accepts requests only from its own page."""

import json
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.tools.play.server import HOST, MAX_REQUEST
from swarmsim.tools.play.session import EXAMPLE, Session
from .serving import served


class Browser:
    """A client that sends the same requests as the page."""

    def __init__(self, session: Session, port: int | None) -> None:
        self.session, self.port = session, port

    def send(self, path: str, headers: dict[str, str] | None = None, **fields: object) -> tuple[int, str]:
        body = json.dumps(fields).encode() if fields else None
        request = urllib.request.Request(f"http://{HOST}:{self.port}/{path}", body, headers or {})
        try:
            with urllib.request.urlopen(request, timeout=180) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()


@pytest.fixture
def browser() -> Iterator[Browser]:
    session = Session(swarmsim.Scenario(**EXAMPLE))
    with served(session) as address:
        yield Browser(session, urlsplit(address).port)


CRASH: dict[str, Any] = {"op": "act", "action": {"crash": "w1"}}


@pytest.mark.parametrize(
    ("texts", "message"), [({"crash": "w9"}, "unknown node `w9`"), ({"crash": "w1", "for": "["}, "is no YAML")]
)
def test_invalid_action_is_explained(browser: Browser, texts: dict[str, str], message: str) -> None:
    _, answer = browser.send("secret/api", op="act", verb="crash", texts=texts)

    assert message in json.loads(answer)["error"]
    assert not browser.session.user_actions


@pytest.mark.parametrize("headers", [{"Origin": "http://elsewhere.example"}, {"Host": "elsewhere.example"}])
def test_another_sites_page_is_refused(browser: Browser, headers: dict[str, str]) -> None:
    assert browser.send("secret/api", headers, **CRASH)[0] == 403
    assert browser.send("secret/", headers)[0] == 403
    assert not browser.session.user_actions


def test_paths_without_the_secret_are_not_found(browser: Browser) -> None:
    assert browser.send("")[0] == browser.send("other/")[0] == 404
    assert browser.send("api", **CRASH)[0] == browser.send("other/api", **CRASH)[0] == 404
    assert not browser.session.user_actions


def test_too_long_a_request_is_refused(browser: Browser) -> None:
    assert browser.send("secret/api", **CRASH, padding="x" * MAX_REQUEST)[0] == 413
    assert not browser.session.user_actions


def test_several_targets_may_be_written_without_brackets(browser: Browser) -> None:
    browser.send("secret/api", op="act", verb="crash", texts={"crash": "w2, w3"})

    assert browser.session.user_actions[0].data == {"crash": ["w2", "w3"]}


def test_port_in_use_is_a_user_error(browser: Browser, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["play", "--no-browser", "--port", str(browser.port)]) == 2
    assert f"cannot listen on port {browser.port}" in capsys.readouterr().err


def test_request_that_is_not_json_gets_a_json_error(browser: Browser) -> None:
    with urllib.request.urlopen(f"http://{HOST}:{browser.port}/secret/api", b"op=open", timeout=180) as answer:
        assert json.load(answer)["ok"] is False
