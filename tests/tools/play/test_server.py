"""The server of `swarmsim play` accepts requests only from its own page."""

from __future__ import annotations

import json
import urllib.error
import urllib.request
from collections.abc import Iterator
from urllib.parse import urlencode, urlsplit

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.tools.play.server import HOST
from swarmsim.tools.play.session import EXAMPLE, Session
from .serving import served


class Browser:
    """A client that sends the same requests as the page."""

    def __init__(self, session: Session, port: int | None) -> None:
        self.session, self.port = session, port

    def send(self, path: str, headers: dict[str, str] | None = None, **fields: object) -> tuple[int, str]:
        body = urlencode(fields).encode() if fields else None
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


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"verb": "crash", "target": "w9"}, "unknown node `w9`"),
        ({"verb": "crash", "target": "w1", "more": "for 30s"}, "unknown key"),
        ({"verb": "crash", "target": "w1", "more": "for: ["}, "is no YAML"),
        ({"verb": "crash", "target": "<script>alert(1)</script>"}, "unknown node `&lt;script&gt;"),
    ],
)
def test_invalid_action_is_explained_on_the_page(browser: Browser, fields: dict[str, str], message: str) -> None:
    _, page = browser.send("secret/act", at=10_000_000, **fields)

    assert message in page
    assert "<script>alert" not in page
    assert not browser.session.user_actions


@pytest.mark.parametrize("headers", [{"Origin": "http://elsewhere.example"}, {"Host": "elsewhere.example"}])
def test_another_sites_page_is_refused(browser: Browser, headers: dict[str, str]) -> None:
    assert browser.send("secret/act", headers, at=1, verb="crash", target="w1")[0] == 403
    assert browser.send("secret/", headers)[0] == 403
    assert not browser.session.user_actions


def test_paths_without_the_secret_are_not_found(browser: Browser) -> None:
    assert browser.send("")[0] == browser.send("other/")[0] == 404


def test_several_targets_may_be_written_without_brackets(browser: Browser) -> None:
    _, page = browser.send("secret/act", at=10_000_000, verb="crash", target="w2, w3")

    assert "{at: 10s, crash: [w2, w3]}" in page


def test_port_in_use_is_a_user_error(browser: Browser, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["play", "--no-browser", "--port", str(browser.port)]) == 2
    assert f"cannot listen on port {browser.port}" in capsys.readouterr().err


@pytest.mark.parametrize("headers", [{"Origin": "http://elsewhere.example"}, {"Host": "elsewhere.example"}])
def test_another_sites_page_cannot_send_requests(browser: Browser, headers: dict[str, str]) -> None:
    assert browser.send("secret/api", headers, op="open")[0] == 403


def test_request_that_is_not_json_gets_a_json_error(browser: Browser) -> None:
    status, answer = browser.send("secret/api", op="open")

    assert (status, json.loads(answer)["ok"]) == (200, False)
