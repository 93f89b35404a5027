// @ts-check
// Free play beside the lessons: a scenario editor, and links that carry a scenario.
// A link holds the text of a scenario file. It is only ever sent to the session, which accepts data and no code.

import { find, h, patch, prefersReducedMotion } from "../../web/static/dom.js";

const PLAYGROUND_EXAMPLES = [
  { example: "raft", title: "Raft", text: "Five servers, slowed down so that you can follow every message." },
  { example: "swarm", title: "A swarm", text: "Three managers, three workers and a service." },
];

function encodeScenario(text) {
  const binary = Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
  return btoa(binary).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** The length in a link tells whether a mail program has cut it off, which could leave a valid but different scenario. */
function decodeScenario(encoded, length) {
  if (Number(length) !== encoded.length) return null;
  try {
    const binary = atob(encoded.replaceAll("-", "+").replaceAll("_", "/"));
    return new TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.from(binary, (letter) => letter.charCodeAt(0)));
  } catch {
    return null;
  }
}

function scenarioHash(text) {
  const encoded = encodeScenario(text);
  return `#length=${encoded.length}&scenario=${encoded}`;
}

export class Playground {
  /**
   * @param {import("../../web/static/live.js").LivePage} page
   * @param {() => void} entered is called when a scenario has been loaded
   */
  constructor(page, entered) {
    this.page = page;
    this.entered = entered;
    /** The text in the editor. It is kept when the dialog is closed or the text is refused. */
    this.draft = "";
  }

  /** Open what the address names: `#play=raft`, `#play=swarm` or a shared scenario. */
  async follow(asked) {
    if (!asked.has("scenario")) return this.load({ example: asked.get("play") ?? "raft" });
    const text = decodeScenario(asked.get("scenario"), asked.get("length"));
    const answer = text === null ? null : await this.load({ text });
    if (answer?.ok) return;
    const { hash } = window.location;
    await this.load({ example: "raft" }, false);
    window.history.replaceState(null, "", hash);
    if (text === null)
      return this.page.notify("This link is incomplete or damaged. Copy all of it, or ask for it again.", true);
    this.draft = text;
    this.edit();
    find("dialog").querySelector(".error").textContent = `The scenario in this link cannot be run.\n${answer.error}`;
  }

  async load(request, plays = true) {
    const { page } = this;
    page.stop();
    const answer = await page.request({ op: "playground", ...request });
    if (!answer.ok) return answer;
    this.draft = answer.text;
    window.history.replaceState(null, "", request.example ? `#play=${request.example}` : scenarioHash(answer.text));
    this.entered();
    page.notify("");
    page.setView("cluster");
    page.setSpeed(page.setup.pace.speed);
    page.go(0);
    if (plays && !prefersReducedMotion()) page.play();
    return answer;
  }

  /** A dialog without a form to submit. */
  showList(title, body) {
    const dialog = find("dialog");
    const close = h("button", { type: "button", onclick: () => dialog.close() }, "Close");
    this.page.stop();
    patch(
      dialog,
      h("form.list", { key: title }, h("h2", { id: "dialog-title" }, title), body, h("footer", null, close)),
    );
    if (!dialog.open) dialog.showModal();
  }

  examples() {
    const item = ({ example, title, text }) => {
      const onclick = () => {
        find("dialog").close();
        this.load({ example });
      };
      return h(
        "button.item",
        { type: "button", onclick },
        h("span", null, h("b", null, title), h("small", null, text)),
      );
    };
    return PLAYGROUND_EXAMPLES.map(item);
  }

  choose() {
    this.showList("Playground", this.examples());
  }

  edit() {
    const oninput = (event) => {
      this.draft = event.target.value;
    };
    const body = [
      h("div.examples", null, this.examples()),
      h("p.hint", null, "Or edit the scenario. Add a line such as “seed: 7” for other random choices."),
      h("textarea", { "aria-label": "Scenario", rows: 14, spellcheck: "false", oninput }, this.draft),
    ];
    this.page.actions.openDialog("Scenario", body, "Run", () => this.load({ text: this.draft }));
  }

  async share() {
    const { page } = this;
    page.stop();
    const { ok, error, file } = await page.request({ op: "save" });
    if (!ok) return page.notify(error, true);
    const link = window.location.href.split("#")[0] + scenarioHash(file);
    const body = [
      h("p", null, "This link contains the scenario, its seed and your actions. Whoever opens it sees the same run."),
      h("textarea", { "aria-label": "Link", rows: 5, readonly: true, onfocus: (event) => event.target.select() }, link),
    ];
    page.actions.openDialog("Share this run", body, "Copy link", async () => {
      try {
        await navigator.clipboard.writeText(link);
        page.notify("The link is in the clipboard.");
        return { ok: true };
      } catch {
        return {
          ok: false,
          error: "The browser does not allow copying from here. Select the link and copy it yourself.",
        };
      }
    });
  }
}
