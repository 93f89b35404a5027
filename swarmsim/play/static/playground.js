// @ts-check
// Free play beside the lessons: a scenario editor, and links that carry a scenario.
// A link holds the text of a scenario file. It is only ever sent to the session, which accepts data and no code.

import { find, h, prefersReducedMotion } from "../../web/static/dom.js";
import { resumeRun, showAddress } from "./progress.js";
import { keepTypedTexts, typedTexts } from "./typed.js";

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
   * @param {(address: string) => void} entered is called when a scenario has been loaded
   */
  constructor(page, entered) {
    this.page = page;
    this.entered = entered;
    /** The text in the editor. It is kept when the dialog is closed or the text is refused. */
    this.draft = "";
    /** Every text that was edited in this tab. An example or a link takes over the editor, but leaves these alone. */
    this.typed = typedTexts("scenarios");
    /** Which of them is in the editor; -1 if none is. */
    this.editing = -1;
  }

  setDraft(text) {
    this.draft = text;
    this.editing = this.typed.indexOf(text);
  }

  type(text) {
    if (this.editing < 0) this.editing = this.typed.length;
    this.draft = this.typed[this.editing] = text;
    keepTypedTexts("scenarios", this.typed);
  }

  /** Open what the address names: `#play=raft`, `#play=swarm` or a shared scenario. */
  async follow(asked) {
    this.page.actions.leaveDialog();
    if (!asked.has("scenario")) return this.replace({ example: asked.get("play") ?? "raft" }, "follows");
    const text = decodeScenario(asked.get("scenario"), asked.get("length"));
    const answer = text === null ? null : await this.replace({ text }, "follows");
    if (answer?.ok) return;
    const { hash } = window.location;
    await this.replace({ example: "raft" }, "stands in");
    window.history.replaceState(null, "", hash);
    if (text === null)
      return this.page.notify("This link is incomplete or damaged. Copy all of it, or ask for it again.", true);
    this.setDraft(text);
    this.edit();
    find("dialog").querySelector(".error").textContent = `The scenario in this link cannot be run.\n${answer.error}`;
  }

  /** Play an example or the scenario of a link, and put it into the editor. */
  async replace(request, reason = "chosen") {
    const answer = await this.run(request, reason);
    const isOpen = document.querySelector("dialog[open] #scenario"); // Python may have taken a while to start
    const wasTyped = this.editing >= 0;
    if (!answer.ok || (isOpen && wasTyped)) return answer;
    this.setDraft(answer.text);
    if (isOpen) this.edit();
    if (wasTyped && this.editing < 0) this.page.notify("What you typed is kept. You can find it under “Scenario…”.");
    return answer;
  }

  /** `reason`: it was "chosen" here, it "follows" the address, or it "stands in" for a link that cannot be played. */
  async run(request, reason = "chosen") {
    const { page } = this;
    page.stop();
    const answer = await page.request({ op: "playground", ...request });
    if (!answer.ok) return answer;
    const address = request.example ? `#play=${request.example}` : scenarioHash(answer.text);
    showAddress(address, reason !== "chosen");
    page.notify("");
    const isResumed = reason === "follows" && (await resumeRun(page, address));
    this.entered(address);
    page.setView("cluster");
    page.setSpeed(page.setup.pace.speed);
    page.go(isResumed ? page.model.end : 0);
    if (reason !== "stands in" && !isResumed && !prefersReducedMotion()) page.play();
    return answer;
  }

  /** Buttons for the examples, and for the typed texts other than the one with that index. */
  choices(except = -1) {
    const item = (title, text, onclick) =>
      h("button.item", { type: "button", onclick }, h("span", null, h("b", null, title), h("small", null, text)));
    const examples = PLAYGROUND_EXAMPLES.map(({ example, title, text }) =>
      item(title, text, () => {
        this.page.actions.leaveDialog();
        this.replace({ example });
      }),
    );
    const typed = this.typed.map((text, i) => {
      if (i === except || !text.trim()) return null;
      return item(`Your text ${i + 1}`, text.trim().slice(0, 70), () => {
        this.setDraft(text);
        this.edit();
      });
    });
    return [...examples, ...typed];
  }

  choose() {
    this.page.actions.openList("Playground", this.choices());
  }

  edit() {
    const oninput = (event) => this.type(event.target.value);
    const field = { id: "scenario", "aria-label": "Scenario", rows: 14, spellcheck: "false", autofocus: true, oninput };
    const body = [
      h("div.examples", null, this.choices(this.editing)),
      h("p.hint", null, "Or edit the scenario. Add a line such as “seed: 7” for other random choices."),
      h("textarea", field, this.draft),
    ];
    this.page.actions.openDialog("Scenario", body, "Run", () => this.run({ text: this.draft }));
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
