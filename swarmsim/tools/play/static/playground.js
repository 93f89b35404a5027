// @ts-check
// The playground: free play with an example, a scenario or the user's own stack. It is the page of `swarmsim play`, and
// a part of `swarmsim learn` and the static site. An `address` is a URL hash.

import { find, prefersReducedMotion } from "../../../analysis/web/static/dom.js";
import { openLive, startPlaying } from "../../../analysis/web/static/live.js";
import { decodeScenario, scenarioHash, shareRun } from "./links.js";
import { NodeEditor } from "./nodes.js";
import { Opening } from "./opening.js";
import { FIRST_RUN, lastAddress, onRunChange, resumeFirstRun, resumeRun, saveRun, showAddress } from "./runs.js";
import { saveAsTest } from "./saving.js";
import { readStorage, writeStorage } from "./storage.js";

/** The address of the user's own file. The file may hold secrets, so it is kept in the tab and not in the URL. */
const OWN_ADDRESS = "#play=own";
const OWN_KEY = "swarmsim-own-file";

/**
 * Open the page of `swarmsim play`, with the scenario that the URL specifies, or else with the session's own.
 * @param {import("../../../analysis/web/static/live.js").Transport} transport
 */
export async function openPlayground(transport) {
  const playground = new Playground(await openLive(transport));
  const params = () => new URLSearchParams(window.location.hash.slice(1));
  const openFromUrl = () => (isPlaygroundUrl(params()) ? playground.openFromUrl(params()) : playground.openFirstRun());
  // Other hashes, such as `#t=8`, are places in the tab's present run.
  const namesRun = () => !window.location.hash || isPlaygroundUrl(params());
  window.addEventListener("hashchange", () => namesRun() && openFromUrl());
  if (!namesRun() && lastAddress().startsWith("#")) showAddress(lastAddress(), true);
  playground.showButtons(true);
  await openFromUrl();
  return playground;
}

export function isPlaygroundUrl(params) {
  return params.has("scenario") || params.has("play");
}

export class Playground {
  /**
   * @param {import("../../../analysis/web/static/live.js").LivePage} page
   * @param {() => void} onLoad is called when a scenario has been loaded
   */
  constructor(page, onLoad = () => {}) {
    this.page = page;
    this.onLoad = onLoad;
    /** The address under which the run's actions are saved for a reload, or "" if they are not saved. */
    this.savedAs = "";
    this.nodeEditor = new NodeEditor(page);
    this.opening = new Opening(this);
    find("invitation").hidden = false;
    find("open-file").onclick = () => this.opening.open();
    find("edit-nodes").onclick = () => this.nodeEditor.open();
    find("share").onclick = () => shareRun(page);
    // Whoever has opened a link has no stack file.
    find("save-test").onclick = () => saveAsTest(page, this.savedAs.includes("scenario="));
    page.addEventListener("setup", () => this.showButtons(!find("open-file").hidden));
    onRunChange(page, () => this.saveActions());
  }

  showButtons(isVisible) {
    for (const id of ["open-file", "share", "save-test"]) find(id).hidden = !isVisible;
    find("edit-nodes").hidden = !isVisible || this.page.model.raft;
  }

  saveActions() {
    if (this.savedAs) saveRun(this.page, this.savedAs);
  }

  /** Save the run for the last time, because another one is about to be shown. */
  leave() {
    this.page.stop();
    this.saveActions();
    this.savedAs = "";
  }

  /** Open what the URL specifies: `#play=raft`, `#play=swarm`, the user's own file or a shared scenario. */
  async openFromUrl(params) {
    const { page, opening } = this;
    page.actions.leaveDialog();
    if (params.get("play") === "own") return this.openOwnFile();
    if (!params.has("scenario")) return this.replace({ example: params.get("play") ?? "raft" }, "url");
    const text = decodeScenario(params.get("scenario"), params.get("length"));
    const response = text === null ? null : await this.replace({ text }, "url");
    if (response?.ok) return;
    const { hash } = window.location;
    await this.replace({ example: "raft" }, "fallback");
    window.history.replaceState(null, "", hash);
    if (text === null)
      return page.notify("This link is incomplete or damaged. Copy all of it, or ask for it again.", true);
    opening.setDraft(text);
    opening.open();
    opening.showError(`The scenario in this link cannot be run.\n${response.error}`);
  }

  /** Open the run that the command starts with, as this tab has left it. */
  async openFirstRun() {
    const { page } = this;
    this.leave();
    if (lastAddress() !== FIRST_RUN) await page.request({ op: "open", since: null, anew: true });
    if (!page.position) return;
    await resumeFirstRun(page);
    this.savedAs = FIRST_RUN;
    this.opening.restoreDraft();
    this.saveActions();
    await startPlaying(page);
  }

  async openOwnFile() {
    const request = readStorage("sessionStorage", OWN_KEY);
    this.opening.values = new Map(Object.entries(request?.variables ?? {}));
    if (request && (await this.replace(request, "url")).ok) return;
    await this.replace({ example: "swarm" }, "fallback");
    this.page.notify("This address does not contain the file. Open the file here, or use “Share…” to make a link.");
  }

  /** Play an example or the scenario of a link as `run` does, and also replace the editor's text with it. */
  async replace(request, reason = "chosen") {
    const { opening } = this;
    const response = await this.run(request, reason);
    const wasTyped = opening.editedIndex >= 0;
    // The user may have opened the editor while Python was starting.
    if (!response.ok || (opening.isOpen && wasTyped)) return response;
    opening.setDraft(response.text, request.file); // resets `editedIndex`, unless the user has typed this same text
    opening.name = request.name ?? "";
    opening.restoreDraft();
    if (wasTyped && opening.editedIndex < 0) this.page.notify("What you typed is kept. You can find it under “Open…”.");
    return response;
  }

  /** Run a file. `reason` is "chosen" (by the user), "url" (from a link) or "fallback" (after a broken link). */
  async run(request, reason = "chosen") {
    const { page, savedAs } = this;
    this.leave();
    const response = await page.request({ op: "playground", ...request });
    if (!response.ok) {
      this.savedAs = savedAs;
      return response;
    }
    if (reason !== "url") this.opening.forgetSavedDraft();
    const isOwn = "file" in request;
    if (isOwn) writeStorage("sessionStorage", OWN_KEY, request);
    let address = isOwn ? OWN_ADDRESS : scenarioHash(response.text);
    if (request.example) address = `#play=${request.example}`;
    showAddress(address, reason !== "chosen");
    page.notify(response.notes.join("\n"));
    const isResumed = reason === "url" && (await resumeRun(page, address));
    this.savedAs = address;
    this.saveActions();
    this.onLoad();
    page.setView("cluster");
    page.setSpeed(page.setup.pace.speed);
    page.go(isResumed ? page.model.end : 0);
    if (reason !== "fallback" && !isResumed) this.playUnlessReduced();
    return response;
  }

  playUnlessReduced() {
    if (!prefersReducedMotion()) this.page.play();
  }
}
