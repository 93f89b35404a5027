// @ts-check
// Stores the student's code. A page writes only to a version that it has created itself, and an upload or a reset starts
// another one. So neither these nor a second tab can overwrite anything.

import { loadTypedTexts, saveTypedTexts } from "../../../tools/play/static/storage.js";
import { storeBeforeVerdicts } from "./verdicts.js";

/** @typedef {{ id: string, text: string, time: number }} Version */

const VERSION_PREFIX = "swarmsim-lab-";

export class Versions {
  /** @param {(problem: string) => void} onSaved gets the reason why a save has failed, or "" */
  constructor(host, labName, onSaved) {
    this.host = host;
    this.labName = labName;
    this.onSaved = onSaved;
    /** The ID of the version that typing changes, or "" if the next change starts a new one. */
    this.editedId = "";
    /** @type {Map<string, Version>} The versions that this page has written, in case there is no storage. */
    this.written = new Map();
    this.queue = Promise.resolve();
  }

  /** Return this lab's versions, the latest first. */
  async list() {
    /** @type {Version[]} */
    const versions = (await this.host.ask("load-versions").catch(() => null)) ?? [];
    try {
      const keys = Object.keys(localStorage).filter((key) => key.startsWith(VERSION_PREFIX));
      for (const key of keys) versions.push(JSON.parse(localStorage[key]));
    } catch {
      // storage is disabled, which `save` reports
    }
    const byId = new Map([...versions, ...this.written.values()].map((version) => [version.id, version]));
    return [...byId.values()].filter(({ id }) => id.startsWith(`${this.labName}-`)).sort((a, b) => b.time - a.time);
  }

  /** Return the version that this tab has edited before a reload, or else the latest one. */
  async restore() {
    const versions = await this.list();
    const [ownId] = loadTypedTexts(`edited-${this.labName}`);
    const version = versions.find(({ id }) => id === ownId) ?? versions[0];
    return { text: version?.text, isLatest: version?.text === versions[0]?.text };
  }

  startAnother() {
    this.editedId = "";
  }

  save(text) {
    this.editedId ||= `${this.labName}-${Date.now().toString(36)}${Math.random().toString(36).slice(2, 8)}`;
    const version = { id: this.editedId, text, time: Date.now() };
    this.written.set(version.id, version);
    saveTypedTexts(`edited-${this.labName}`, [version.id]);
    let problem = "";
    try {
      storeBeforeVerdicts(VERSION_PREFIX + version.id, JSON.stringify(version));
    } catch {
      problem = "this browser's storage is full or disabled";
    }
    this.queue = this.queue.then(async () => {
      if (this.written.get(version.id) !== version) return; // a later save is waiting
      await this.host.ask("save-version", version.id, text).catch((error) => (problem = error.message));
      this.onSaved(problem);
    });
  }

  async delete(id) {
    this.written.delete(id);
    await this.host.ask("delete-version", id);
    localStorage.removeItem(VERSION_PREFIX + id);
  }

  /** Call the listener whenever another tab saves code for this lab. */
  watchOtherTabs(listener) {
    window.addEventListener("storage", ({ key, newValue }) => {
      if (newValue && key?.startsWith(`${VERSION_PREFIX}${this.labName}-`)) listener();
    });
  }
}
