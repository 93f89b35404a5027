"""Brings a user's own stack into the playground in Chromium, as `play` and as `learn` serve it."""

import re
from base64 import urlsafe_b64decode
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

import swarmsim
from swarmsim.cli.commands.browser_options import announce_page
from swarmsim.scenario.language.vocabulary import VERBS
from swarmsim.tools.play import classroom
from swarmsim.tools.play.lessons import lesson_files, load_lesson
from swarmsim.tools.play.pasted import scenario_of_text
from swarmsim.tools.play.playground import Playground, extension
from swarmsim.tools.play.session import EXAMPLE, RAFT
from tests.support import nightly
from tests.tools.play.serving import served
from .driver import chromium, press, tab

pytestmark = pytest.mark.slow

STACK = """\
services:
  app:
    image: acme/app:${TAG:-1}
    ports: ["80:80"]
    environment: {TOKEN: "${TOKEN}", PASSWORD: hunter2}
    deploy: {replicas: 3}
  db: {image: "postgres:16", env_file: db.env}
"""
_KEEP_PAGE = ".then((opened) => { window.page = opened.page; });"
DROP = """([name, text]) => {
  const dataTransfer = new DataTransfer();
  dataTransfer.items.add(new File([text], name));
  document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as started:
        yield started


class User:
    def __init__(self, page: Page, session: Playground) -> None:
        self.page, self.session = page, session
        self.wait_for_page()

    def wait_for_page(self) -> None:
        expect(self.page.get_by_role("button", name="Open…")).to_be_visible()
        expect(self.page.locator("#picture .node, #picture .server").first).to_be_visible()
        while not self.page.evaluate("Boolean(window.page?.queue)"):
            self.page.wait_for_timeout(10)
        self.idle()

    def idle(self) -> None:
        self.page.evaluate("page.queue.then(() => page.queue).then(() => null)")

    def press(self, *labels: str) -> None:
        for label in labels:
            press(self.page, label)
            self.idle()

    def drop(self, text: str, name: str = "mine.yml") -> None:
        self.page.evaluate(DROP, [name, text])

    def start(self, text: str = STACK) -> None:
        self.drop(text)
        expect(self.page.locator("#question")).to_have_text("mine")
        self.wait(15)

    def wait(self, seconds: float) -> None:
        advance = "while (page.model.end < to) await page.request({ op: 'advance', to });"
        self.page.evaluate(
            f"async (by) => {{ const to = page.model.end + by; {advance} page.go(to); }}", seconds * 10**6
        )

    def choose(self, thing: str, item: str) -> None:
        self.page.locator(f"#picture [data-pick='{thing}']").first.press("Enter")
        self.page.get_by_role("menuitem", name=item, exact=True).press("Enter")
        self.idle()

    @property
    def images(self) -> list[str]:
        services = self.session.simulation.cluster.store().services.values()
        return sorted(service.spec.task.container.image for service in services)


@contextmanager
def play(browser: Browser, data: dict[str, Any] = EXAMPLE, address: str = "") -> Iterator[User]:
    session = Playground(swarmsim.Scenario(**data))
    code = extension("openPlayground(httpTransport('api'))" + _KEEP_PAGE)
    with served(session, code) as root, tab(browser, root + address, reduced_motion="reduce") as page:
        yield User(page, session)


@contextmanager
def learn(browser: Browser) -> Iterator[User]:
    file = lesson_files()["01-elections"]
    session = classroom.Classroom({"01-elections": file})
    code = classroom.extension([load_lesson(file)], "openClassroom(LESSONS, httpTransport('api'))" + _KEEP_PAGE)
    with served(session, code) as root, tab(browser, root + "#play=swarm", reduced_motion="reduce") as page:
        yield User(page, session)


@pytest.fixture(params=[play, learn])
def user(request: pytest.FixtureRequest, browser: Browser) -> Iterator[User]:
    with request.param(browser) as opened:
        yield opened


def test_a_dropped_stack_runs_and_its_new_version_is_deployed_to_the_same_swarm(user: User) -> None:
    user.start()
    expect(user.page.locator("#notice")).to_contain_text("Stand-in values are used for TOKEN")
    expect(user.page.locator("button.chip.running")).to_have_count(4)

    user.drop(STACK.replace("postgres:16", "postgres:17"))
    expect(user.page.locator("#done li")).to_contain_text(["Deploy mine.yml"])
    user.wait(30)

    assert user.images == ["acme/app:1", "postgres:17"]


def test_the_editor_holds_the_last_version_after_a_reload(user: User) -> None:
    second = STACK.replace("postgres:16", "postgres:17")
    user.start()
    user.drop(second)
    expect(user.page.locator("#done li")).to_contain_text(["Deploy mine.yml"])

    user.page.reload()
    user.wait_for_page()
    user.press("Open…")

    expect(user.page.locator("#scenario")).to_have_value(second)
    expect(user.page.locator("#done li")).to_contain_text(["Deploy mine.yml"])

    user.page.get_by_role("button", name="A swarm").click()
    expect(user.page).to_have_url(re.compile("play=swarm"))
    user.press("Open…")
    expect(user.page.locator("#scenario")).to_have_value(re.compile("nginx"))


def test_the_header_invites_a_stack_and_has_one_main_action_and_one_menu(user: User) -> None:
    page = user.page
    expect(page.locator("#invitation")).to_be_in_viewport(ratio=1)
    expect(page.locator("#top .primary:visible")).to_have_count(1)
    expect(page.locator("#save-items button:visible")).to_have_count(0)

    page.press("#save-menu", "Enter")
    expect(page.locator("#save-items button:visible")).to_have_count(3)
    page.keyboard.press("Escape")
    expect(page.locator("#save-items")).to_be_hidden()

    for key in ("Enter", "ArrowUp", "Enter"):
        page.keyboard.press(key)
    expect(page.get_by_role("button", name="Make the link")).to_be_visible()
    page.keyboard.press("Escape")
    expect(page.locator("#save-menu")).to_be_focused()

    page.click("#save-menu")
    page.click("#question")
    expect(page.locator("#save-items")).to_be_hidden()


def test_a_picked_file_takes_the_variables_that_are_typed(browser: Browser, tmp_path: Path) -> None:
    (tmp_path / "mine.yml").write_text(STACK, encoding="utf-16")
    with play(browser) as user:
        user.press("Open…")
        user.page.set_input_files("#picker", tmp_path / "mine.yml")
        user.page.get_by_label("TAG", exact=True).fill("7")
        user.press("Run")
        user.wait(15)

        assert user.images == ["acme/app:7", "postgres:16"]


def test_an_error_shows_its_line_and_leaves_the_swarm_as_it_was(user: User) -> None:
    user.start()
    simulation = user.session.simulation

    user.drop(STACK.replace("replicas: 3", "replicas: many"))

    expect(user.page.locator("dialog .error")).to_contain_text("line 6: ")
    selected = "(editor) => editor.value.slice(editor.selectionStart, editor.selectionEnd)"
    assert user.page.locator("#scenario").evaluate(selected) == "    deploy: {replicas: many}"
    assert (user.session.simulation, user.session.user_actions) == (simulation, [])


def test_another_stack_does_not_discard_the_users_actions_without_asking(browser: Browser) -> None:
    with play(browser) as user:
        user.wait(10)
        user.choose("node w1", "Crash")

        user.drop(STACK)

        expect(user.page.locator("dialog")).to_contain_text("Run starts a new swarm")
        assert len(user.session.user_actions) == 1


def test_buttons_shape_the_swarm_and_a_later_stack_keeps_that_shape(user: User) -> None:
    user.press("Nodes…", "Remove m3", "Remove m2", "Add a worker")
    user.page.get_by_label("Labels of w4").fill("disk=ssd")
    user.page.get_by_label("Memory of w4").fill("lots")
    user.press("Apply")
    expect(user.page.locator("dialog .error")).to_contain_text("lots")
    user.page.get_by_label("Memory of w4").fill("2G")
    user.press("Apply")

    user.start()

    hosts = {host.name: host for host in user.session.scenario.hosts}
    assert list(hosts) == ["m1", "w1", "w2", "w3", "w4"]
    assert (dict(hosts["w4"].labels), hosts["w4"].memory) == ({"disk": "ssd"}, 2 * 1024**3)


def test_a_reload_restores_the_stack_the_nodes_and_the_actions_but_the_address_has_none_of_them(user: User) -> None:
    user.start()
    user.press("Nodes…", "Remove w3", "Apply")
    user.choose("node w1", "Crash")
    expect(user.page.locator("#done li")).to_contain_text(["Crash w1"])

    user.page.reload()
    user.wait_for_page()

    assert user.page.url.endswith("/#play=own")
    expect(user.page.locator("#done li")).to_contain_text(["Crash w1"])
    assert (len(user.session.scenario.hosts), user.images) == (5, ["acme/app:1", "postgres:16"])


def test_share_shows_the_text_of_the_link_first_and_it_has_no_values(user: User, browser: Browser) -> None:
    user.press("Open…")
    user.page.fill("#scenario", STACK)
    user.page.get_by_label("TOKEN", exact=True).fill("s3cr3t")
    user.page.get_by_label("TAG", exact=True).fill("private-tag")
    user.press("Run")
    user.wait(15)
    user.choose("node w1", "Crash")

    user.press("Share…")
    shown = user.page.locator("dialog pre").inner_text()
    expect(user.page.get_by_label("Link", exact=True)).to_have_count(0)
    user.press("Make the link")

    assert "crash: w1" in shown
    assert not re.search("s3cr3t|hunter2|private-tag", shown)
    with tab(browser, user.page.get_by_label("Link", exact=True).input_value(), reduced_motion="reduce") as other:
        other.get_by_role("button", name="Open…").click()
        expect(other.locator("#scenario")).to_have_value(shown)


def test_names_from_a_file_stay_text(browser: Browser) -> None:
    with play(browser) as user:
        user.drop(STACK.replace("replicas: 3", "'<img src>': 3"), "<b>x.yml")

        expect(user.page.locator("dialog .error")).to_contain_text("<img src>")
        expect(user.page.locator("dialog img, dialog .error b")).to_have_count(0)


def test_a_test_that_is_saved_right_after_a_crash_passes_beside_the_stack_file(user: User, tmp_path: Path) -> None:
    user.start()
    user.choose("node w1", "Crash")
    user.page.evaluate("page.act({ remove_node: 'w2' })")  # refused, because w2 is ready

    user.press("Save as a test")
    with user.page.expect_download() as download:
        user.press("Download swarm-test.yaml")
    download.value.save_as(tmp_path / "swarm-test.yaml")

    text = (tmp_path / "swarm-test.yaml").read_text(encoding="utf-8")
    (tmp_path / "mine.yml").write_text(STACK, encoding="utf-8")
    assert "refused" in text
    assert "running: 3" in text
    assert "hunter2" not in text
    results = [swarmsim.run(tmp_path / "swarm-test.yaml", seed=seed) for seed in range(1, 11)]
    assert [result.as_if_tested().state for result in results] == ["PASS"] * 10  # with some seeds, w1 has no task
    assert any(result.passed for result in results)


def test_saving_a_test_shows_its_progress_can_be_cancelled_and_offers_a_copy(browser: Browser) -> None:
    with play(browser) as user:
        page, held = user.page, []
        user.start()
        page.route("**/api", lambda r: held.append(r) if "continue_test" in r.request.post_data else r.continue_())
        press(page, "Save as a test")
        expect(page.locator("dialog")).to_contain_text("1 of 20")
        press(page, "Cancel")
        held[0].continue_()
        user.idle()
        assert (len(held), page.locator("dialog").is_visible()) == (1, False)
        page.unroute("**/api")

        user.press("Save as a test")
        expect(page.locator("#reads b")).to_have_text("mine.yml", timeout=60_000)
        expect(page.locator("dialog pre")).not_to_contain_text("content:")
        page.get_by_label("Put a copy").click()
        expect(page.locator("dialog pre")).to_contain_text("content:", timeout=60_000)


def test_an_added_node_shows_the_plugins_of_the_others(browser: Browser) -> None:
    with play(browser) as user:
        user.start("services: {web: {image: nginx, logging: {driver: loki}}}")
        user.press("Nodes…", "Add a worker")
        expect(user.page.get_by_label("Plugins of w4")).to_have_value("log:loki")
        user.page.get_by_label("Plugins of w1").fill("")
        user.press("Apply")

        assert [bool(host.plugins) for host in user.session.scenario.hosts[3:]] == [False, True, True, True]


def test_an_added_node_gets_the_labels_that_its_peers_share_and_a_later_stack_its_own_plugins(browser: Browser) -> None:
    with play(browser) as user:
        user.start("services: {web: {image: nginx, logging: {driver: loki}}}")
        user.press("Nodes…", "Remove w3", "Remove m3", "Remove m2")
        for node, labels in {"m1": "data=here", "w1": "a=1, zone=a", "w2": "zone=b, a=1"}.items():
            user.page.get_by_label(f"Labels of {node}").fill(labels)
        user.press("Add a worker", "Add a manager", "Apply")

        user.drop("services: {blog: {image: ghost, logging: {driver: other}}}", "blog.yml")

        expect(user.page.locator("#question")).to_have_text("blog")
        hosts = {host.name: host for host in user.session.scenario.hosts}
        assert (hosts["w3"].labels, hosts["m2"].labels, hosts["w3"].plugins) == ({"a": "1"}, {}, (("Log", "other"),))


def test_another_stack_in_the_editor_is_not_named_after_the_dropped_file(browser: Browser) -> None:
    with play(browser) as user:
        user.start()
        for text, name in ((STACK.replace("16", "17"), "mine"), ("services: {blog: {image: ghost}}", "stack")):
            user.press("Open…")
            user.page.fill("#scenario", text)
            user.press("Run")
            expect(user.page.locator("dialog")).to_be_hidden()
            assert user.session.scenario.stack.name == name
        user.press("Open…")
        user.page.get_by_label("Stack name").fill("diary")
        user.press("Run")
        expect(user.page.locator("#question")).to_have_text("diary")
        user.page.reload()
        expect(user.page.locator("#question")).to_have_text("diary")


def test_many_variables_leave_the_name_and_the_button_on_the_screen(browser: Browser) -> None:
    variables = ", ".join(f'"V{number}=${{V{number}}}"' for number in range(30))
    with play(browser) as user:
        user.page.set_viewport_size({"width": 1440, "height": 900})
        user.press("Open…")
        user.page.fill("#scenario", f"services: {{blog: {{image: ghost, environment: [{variables}]}}}}")

        expect(user.page.get_by_label("Stack name")).to_be_in_viewport()
        expect(user.page.get_by_role("button", name="Run", exact=True)).to_be_in_viewport()


def test_a_link_names_its_replaced_values_on_both_sides_and_offers_to_keep_them(browser: Browser) -> None:
    with play(browser) as user:
        page = user.page
        user.press("Open…")
        page.fill("#scenario", "services: {app: {image: 'app:${TAG}'}}")
        page.get_by_label("TAG", exact=True).fill("v7")
        user.press("Run", "Share…")
        page.get_by_label("Keep the values").click()
        expect(page.locator("dialog pre")).to_contain_text("TAG: v7")
        page.get_by_label("Keep the values").click()
        expect(page.locator("#replaced")).to_contain_text("TAG")
        user.press("Make the link")

        with tab(browser, page.get_by_label("Link", exact=True).input_value(), reduced_motion="reduce") as other:
            expect(other.locator("#notice")).to_contain_text("TAG")


def test_a_link_has_no_replaced_value_in_its_nodes_and_its_service_runs(browser: Browser) -> None:
    constraints = "['node.labels.customer == ${CUSTOMER}', 'node.role == ${ROLE}']"
    with play(browser) as user:
        page = user.page
        user.press("Open…")
        page.fill("#scenario", "services: {app: {image: a, deploy: {placement: {constraints: " + constraints + "}}}}")
        page.get_by_label("CUSTOMER", exact=True).fill("bigbank")
        page.get_by_label("ROLE", exact=True).fill("worker")
        user.press("Run")
        user.wait(15)
        user.press("Share…")
        expect(page.locator("#replaced")).to_contain_text("CUSTOMER")
        expect(page.locator("#kept")).to_contain_text("ROLE")
        user.press("Make the link")

        with tab(browser, page.get_by_label("Link", exact=True).input_value(), reduced_motion="reduce") as other:
            other.get_by_role("button", name="Open…").click()
            expect(other.locator("#scenario")).to_have_value(re.compile("ROLE: worker"))
            text = other.locator("#scenario").input_value()

    assert "bigbank" not in text
    assert swarmsim.run(scenario_of_text(text)).history.services.by_name["stack_app"].running.now == 1


def test_the_text_beside_the_link_is_its_content_and_lacks_a_number_from_an_action(browser: Browser) -> None:
    text = "services: {web: {image: '${ACCOUNT}.registry.example/web:1', ports: ['${PORT}:80']}}"
    with play(browser) as user:
        page = user.page
        user.press("Open…")
        page.fill("#scenario", text)
        page.get_by_label("ACCOUNT", exact=True).fill("481516234299")
        user.press("Run")
        user.wait(10)
        user.session.op_act({"action": {"update": "stack_web", "image": "481516234299.registry.example/web:2"}})
        user.press("Share…")
        expect(page.locator("#replaced")).to_contain_text("ACCOUNT")
        expect(page.locator("#kept")).to_contain_text("PORT")
        user.press("Make the link")

        encoded = page.get_by_label("Link", exact=True).input_value().partition("&scenario=")[2]
        shown = page.locator("dialog pre").text_content()

    assert urlsafe_b64decode(encoded + "==").decode() == shown
    assert "registry.example/web:2" in shown
    assert "481516234299" not in shown


def test_the_file_for_the_browser_leads_to_the_page(browser: Browser, monkeypatch: pytest.MonkeyPatch) -> None:
    opened: list[str] = []
    monkeypatch.setattr("webbrowser.open", opened.append)
    with served(Playground(swarmsim.Scenario(**EXAMPLE)), extension()) as address, browser.new_page() as page:
        announce_page("", address + "#t=0", browser=True)

        page.goto(opened[0], wait_until="commit")

        expect(page.get_by_role("button", name="Open…")).to_be_visible()
        assert page.url.startswith(address + "#")


def test_the_focus_returns_to_the_node_after_an_action_from_its_menu(browser: Browser) -> None:
    with play(browser) as user:
        user.wait(10)
        for item in ("Crash", "Restart"):
            user.choose("node w1", item)
            user.wait(1)

            expect(user.page.locator(":focus")).to_have_attribute("data-pick", "node w1")


#: What is typed into the forms that need more than their suggestions.
TYPED = {
    "clock": {"ahead": "6m"},
    "deploy": {"scenario": STACK},
    "update": {"image": "nginx:2"},
    "update_swarm": {"dispatcher_heartbeat": "2s"},
    "update_volume": {"update_volume": "data"},
    "remove_volume": {"remove_volume": "data"},
    "change_members": {"drop": "m3"},
}
STEP_TO_A_MESSAGE = """async () => {
  const isSending = () => page.recording.inFlight("raft", page.model.end + 1).some(({ src }) => src === "m1");
  while (!isSending()) await page.request({ op: "step" });
  page.go(page.model.end);
}"""


def fill_form(page: Page, verb: str) -> None:
    """Give each required field the value that it suggests."""
    for field in page.locator("dialog .fields [name][required]").all():
        if field.evaluate("(control) => control.tagName") == "SELECT":
            field.select_option(index=field.locator("option").count() - 1)
        else:
            field.fill((field.get_attribute("placeholder") or "").removeprefix("e.g. "))
    for name, text in TYPED.get(verb, {}).items():
        page.locator(f"dialog :is([name={name}], #{name})").fill(text)


@pytest.mark.parametrize(
    ("is_raft", "by_keyboard"),
    [
        (False, False),
        (True, True),
        pytest.param(False, True, marks=pytest.mark.nightly),
        pytest.param(True, False, marks=pytest.mark.nightly),
    ],
)
def test_each_action_of_the_dialog_does_that_action_and_no_other(
    browser: Browser, is_raft: bool, by_keyboard: bool
) -> None:
    with play(browser, RAFT if is_raft else EXAMPLE) as user:
        page, applied = user.page, []
        user.wait(1) if is_raft else user.start()
        user.press("More…")
        verbs = page.locator("#verb option").evaluate_all("(options) => options.map((option) => option.value)")
        for verb in verbs:  # all in one dialog, which `remove` used to break
            page.select_option("#verb", verb)
            assert page.locator("dialog .fields").get_by_text(re.compile(r"\w")).count() > 1
        page.select_option("#verb", verbs[0])
        tried = verbs if by_keyboard else verbs[:: nightly.size(5, 1)]
        for verb in tried:
            if verb == "drop_message":
                page.evaluate(STEP_TO_A_MESSAGE)
            if by_keyboard and applied:
                page.locator("#more").press("Enter")
                expect(page.locator("dialog")).to_be_visible()
                page.locator("#verb").press("ArrowDown")
                expect(page.locator("#verb")).to_be_focused()
            elif applied:
                user.press("More…")
                page.select_option("#verb", verb)
            fill_form(page, verb)
            button = page.locator("dialog .primary")
            button.press("Enter") if by_keyboard else button.click()
            page.locator("dialog[open] .error:not(:empty), dialog:not([open])").wait_for(state="attached")
            assert not page.locator("dialog[open] .error").all_inner_texts(), verb
            [taken] = user.session.user_actions
            applied.append(next(key for key in taken.data if key in VERBS))
            page.evaluate("page.change({ op: 'undo', index: 0 })")

        assert applied == tried
        assert len(verbs) > (10 if is_raft else 50)


def test_a_form_has_plain_labels_and_help_and_suggests_names_of_the_right_kind(browser: Browser) -> None:
    with play(browser) as user:
        page = user.page
        user.start()
        user.press("More…")

        topics = page.locator("#verb optgroup").evaluate_all("(groups) => groups.map((group) => group.label)")
        assert topics == [
            "Break a node",
            "Break the network",
            "Break a container",
            "Change a service",
            "Change the swarm",
        ]
        expect(page.locator("#verb option:checked")).to_have_text("Crash nodes")
        expect(page.locator("dialog [name=torn]")).to_be_hidden()
        expect(page.locator("dialog [name=crash]")).to_have_accessible_description("The nodes that go down.")
        for verb, name in {"join": "w4", "push": "acme/app:1", "remove_stack": "mine", "kill": "mine_app.1"}.items():
            page.select_option("#verb", verb)
            expect(page.locator(f"dialog [name={verb}]")).to_have_attribute("placeholder", f"e.g. {name}")
