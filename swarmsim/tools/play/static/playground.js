// @ts-check
// The playground: free play outside the lessons, with a scenario editor and shareable links. A link contains the text
// of a scenario file. That text is only ever sent to the session, which accepts data and never runs code from it.

import { find, h, prefersReducedMotion } from "../../../analysis/web/static/dom.js";
import { resumeRun, showAddress } from "./progress.js";
import { saveTypedTexts, loadTypedTexts } from "./typed.js";

const PLAYGROUND_EXAMPLES = [
  { example: "raft", title: "Raft", text: "Five servers, slowed down so that you can follow every message." },
  { example: "swarm", title: "A swarm", text: "Three managers, three workers and a service." },
];

function encodeScenario(text) {
  const binary = Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");
  return btoa(binary).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/**
 * Decode the scenario in a link, or return null. `length` detects a link that a mail program has truncated, which could
 * otherwise decode to a valid but different scenario.
 */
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
   * @param {import("../../../analysis/web/static/live.js").LivePage} page
   * @param {(address: string) => void} onLoad is called when a scenario has been loaded
   */
  constructor(page, onLoad) {
    this.page = page;
    this.onLoad = onLoad;
    /** The text in the editor. It is kept when the dialog closes or the text is rejected. */
    this.draft = "";
    /** Every text that was edited in this tab. Opening an example or a link replaces only the draft. */
    this.typedTexts = loadTypedTexts("scenarios");
    /** The index of the typed text that is in the editor, or -1. */
    this.editedIndex = -1;
  }

  setDraft(text) {
    this.draft = text;
    this.editedIndex = this.typedTexts.indexOf(text);
  }

  onInput(text) {
    if (this.editedIndex < 0) this.editedIndex = this.typedTexts.length;
    this.draft = this.typedTexts[this.editedIndex] = text;
    saveTypedTexts("scenarios", this.typedTexts);
  }

  /** Open the scenario that the URL specifies: `#play=raft`, `#play=swarm` or a shared scenario. */
  async openFromUrl(params) {
    this.page.actions.leaveDialog();
    if (!params.has("scenario")) return this.replace({ example: params.get("play") ?? "raft" }, "url");
    const text = decodeScenario(params.get("scenario"), params.get("length"));
    const response = text === null ? null : await this.replace({ text }, "url");
    if (response?.ok) return;
    const { hash } = window.location;
    await this.replace({ example: "raft" }, "fallback");
    window.history.replaceState(null, "", hash);
    if (text === null)
      return this.page.notify("This link is incomplete or damaged. Copy all of it, or ask for it again.", true);
    this.setDraft(text);
    this.openEditor();
    find("dialog").querySelector(".error").textContent = `The scenario in this link cannot be run.\n${response.error}`;
  }

  /** Play an example or the scenario of a link as `run` does, and also replace the editor's text with it. */
  async replace(request, reason = "chosen") {
    const response = await this.run(request, reason);
    // The user may have opened the editor while Python was starting.
    const isOpen = document.querySelector("dialog[open] #scenario");
    const wasTyped = this.editedIndex >= 0;
    if (!response.ok || (isOpen && wasTyped)) return response;
    this.setDraft(response.text); // resets `editedIndex` to -1, unless the user has typed this same text
    if (isOpen) this.openEditor();
    if (wasTyped && this.editedIndex < 0)
      this.page.notify("What you typed is kept. You can find it under “Scenario…”.");
    return response;
  }

  /** Run a scenario. `reason` is "chosen" (by the user), "url" (from a link) or "fallback" (after a broken link). */
  async run(request, reason = "chosen") {
    const { page } = this;
    page.stop();
    const response = await page.request({ op: "playground", ...request });
    if (!response.ok) return response;
    const address = request.example ? `#play=${request.example}` : scenarioHash(response.text);
    showAddress(address, reason !== "chosen");
    page.notify("");
    const isResumed = reason === "url" && (await resumeRun(page, address));
    this.onLoad(address);
    page.setView("cluster");
    page.setSpeed(page.setup.pace.speed);
    page.go(isResumed ? page.model.end : 0);
    if (reason !== "fallback" && !isResumed && !prefersReducedMotion()) page.play();
    return response;
  }

  /** Return buttons for the examples, and for all typed texts except the one at index `except`. */
  choiceButtons(except = -1) {
    const item = (title, text, onclick) =>
      h("button.item", { type: "button", onclick }, h("span", null, h("b", null, title), h("small", null, text)));
    const examples = PLAYGROUND_EXAMPLES.map(({ example, title, text }) =>
      item(title, text, () => {
        this.page.actions.leaveDialog();
        this.replace({ example });
      }),
    );
    const typed = this.typedTexts.map((text, i) => {
      if (i === except || !text.trim()) return null;
      return item(`Your text ${i + 1}`, text.trim().slice(0, 70), () => {
        this.setDraft(text);
        this.openEditor();
      });
    });
    return [...examples, ...typed];
  }

  openChooser() {
    this.page.actions.openList("Playground", this.choiceButtons());
  }

  openEditor() {
    const oninput = (event) => this.onInput(event.target.value);
    const field = { id: "scenario", "aria-label": "Scenario", rows: 14, spellcheck: "false", autofocus: true, oninput };
    const body = [
      h("div.examples", null, this.choiceButtons(this.editedIndex)),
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
