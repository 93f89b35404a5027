// @ts-check
// Keeps a student's progress: her predictions, the lessons that she has passed, and the verdicts of her labs. Each is an
// item of its own in localStorage, so tabs cannot undo each other's work. A browser has separate storage for each port,
// so `swarmsim learn` also keeps the items as files. Of two items with the same key, the one `saved` later counts.
// An item is marked `hasFile` once the server has it. If its file is missing later, the student has deleted it.

import { readStorage, removeStorage, storedKeys, writeStorage } from "./storage.js";

export const VERDICT_PREFIX = "swarmsim-verdict-";
const [PASSED_PREFIX, STEP_PREFIX, PLACE_KEY] = ["swarmsim-passed ", "swarmsim-step ", "swarmsim-place"];
const PREFIXES = [VERDICT_PREFIX, PASSED_PREFIX, STEP_PREFIX, PLACE_KEY];
/** Browsers let requests with 64 kB in all outlive their page. */
const MAX_KEEPALIVE_LENGTH = 2000;

/** Call a function of `swarmsim.lab.page.routes`. A short request is also sent if the page is being left. */
export async function askServer(name, ...values) {
  const body = JSON.stringify(values);
  const keepalive = body.length < MAX_KEEPALIVE_LENGTH;
  const response = await fetch(`lab/${name}`, { method: "POST", body, keepalive }).catch(() => {
    throw new Error("swarmsim learn does not answer");
  });
  if (!response.ok) throw new Error(`swarmsim learn answered with status ${response.status}`);
  const { answer, failure } = await response.json();
  if (failure) throw new Error(failure);
  return answer;
}

export class ProgressStore {
  /**
   * @param {typeof askServer | null} ask is null on the static site
   * @param {(problem: string) => void} onProblem
   */
  constructor(ask, onProblem) {
    this.ask = ask;
    this.onProblem = onProblem;
    /** @type {Map<string, any>} The items that localStorage has refused. */
    this.unstored = new Map();
  }

  /** Take the items that are newer on the server, and send it those that are newer here. Return a warning, or "". */
  async load() {
    this.convertEarlierFormat();
    if (!this.ask) return "";
    try {
      const hadFiles = this.keys.filter((key) => this.get(key)?.hasFile);
      const { items, unreadable } = await this.ask("load-progress");
      const onServer = new Map(items.map(({ key, saved }) => [key, saved]));
      for (const key of hadFiles) if (!onServer.has(key) && !unreadable.length) this.remove(key);
      for (const item of items) if (item.saved > this.savedAt(item.key)) this.keep(item.key, item);
      for (const { key, saved } of items) this.noteFile(key, saved);
      const isNewer = (key) => !onServer.has(key) || this.savedAt(key) > onServer.get(key);
      await Promise.all(this.keys.filter(isNewer).map((key) => this.send(key)));
      return unreadable.length ? `Some of your progress cannot be read, and is left out: ${unreadable.join(", ")}` : "";
    } catch (error) {
      return `Your progress may be incomplete: ${error instanceof Error ? error.message : error}`;
    }
  }

  /** Up to 0.12.0, all passed lessons were one item, and all steps another. */
  convertEarlierFormat() {
    const passed = readStorage("localStorage", "swarmsim-passed-lessons");
    const steps = Object.entries(readStorage("localStorage", "swarmsim-watched-steps") ?? {});
    const add = (key, item) => this.get(key) ?? this.keep(key, item);
    for (const name of Array.isArray(passed) ? passed : []) add(PASSED_PREFIX + name, {});
    for (const [name, step] of steps) add(STEP_PREFIX + name, step);
    if (!this.unstored.size) for (const key of ["passed-lessons", "watched-steps"]) this.remove(`swarmsim-${key}`);
  }

  get keys() {
    const keys = new Set([...this.unstored.keys(), ...storedKeys("localStorage")]);
    return [...keys].filter((key) => PREFIXES.some((prefix) => key.startsWith(prefix)));
  }

  get(key) {
    return this.unstored.get(key) ?? readStorage("localStorage", key);
  }

  savedAt(key) {
    return this.get(key)?.saved ?? 0;
  }

  set(key, fields) {
    const isStored = this.keep(key, { ...fields, saved: Math.max(Date.now(), this.savedAt(key) + 1) });
    const report = (reason) => this.onProblem(`Your progress is not saved (${reason}).`);
    if (this.ask) this.send(key).catch((error) => report(error.message));
    else if (!isStored) report("this browser's storage is full or disabled");
  }

  /** Keep an item in this browser. Return whether it will outlast the page. */
  keep(key, item) {
    const isStored = writeStorage("localStorage", key, item);
    if (isStored) this.unstored.delete(key);
    else {
      this.unstored.set(key, item);
      if (key.startsWith(VERDICT_PREFIX)) removeStorage("localStorage", key); // an older verdict must not come back
    }
    return isStored;
  }

  remove(key) {
    this.unstored.delete(key);
    removeStorage("localStorage", key);
  }

  noteFile(key, saved) {
    const item = this.get(key);
    if (item && !item.hasFile && this.savedAt(key) <= saved) this.keep(key, { ...item, hasFile: true });
  }

  async send(key) {
    const saved = Math.max(1, this.savedAt(key));
    await this.ask?.("save-progress", { ...this.get(key), key, saved });
    this.noteFile(key, saved);
  }
}

function stepStorageKey(lesson, step) {
  return `${STEP_PREFIX}${lesson.name} ${step.number} ${step.title}`;
}

/** The progress in lessons. Steps and choices are keyed by text, so edited lessons do not get old answers. */
export class LessonProgress {
  /** @param {ProgressStore} store */
  constructor(store) {
    this.store = store;
    /** The steps as this page knows them, so that another tab cannot end a step that is being watched here. */
    this.steps = new Map();
  }

  hasPassed(lesson) {
    const item = this.store.get(PASSED_PREFIX + lesson.name);
    return Boolean(item) && !item.isErased;
  }

  /** Return whether the lesson is passed, and `actions` are either the ones that passed it or none. */
  hasPassedWith(lesson, actions) {
    return this.hasPassed(lesson) && ["", this.store.get(PASSED_PREFIX + lesson.name).actions].includes(actions);
  }

  pass(lesson, actions) {
    this.store.set(PASSED_PREFIX + lesson.name, { actions });
  }

  /** The `lesson` and `step` at which the student was last. */
  get place() {
    return this.store.get(PLACE_KEY);
  }

  setPlace(lesson, step) {
    if (this.place?.lesson !== lesson || this.place.step !== step) this.store.set(PLACE_KEY, { lesson, step });
  }

  /** Return a step's progress. `choice` starts at 1; it is 0 without a question, and undefined if not started. */
  get(lesson, step) {
    const key = stepStorageKey(lesson, step);
    if (!this.steps.has(key)) this.steps.set(key, this.store.get(key));
    const { text, isWatched } = this.steps.get(key) ?? {};
    let choice;
    if (step.ask) choice = step.choices.indexOf(text) + 1 || undefined;
    else if (text === "") choice = 0;
    return { choice, isWatched: Boolean(isWatched) && (choice !== undefined || !step.ask) };
  }

  set(lesson, step, choice, isWatched) {
    this.steps.delete(stepStorageKey(lesson, step));
    this.store.set(stepStorageKey(lesson, step), { text: step.choices[choice - 1] ?? "", isWatched });
  }

  /** Erase all progress. An empty item takes the place of each, so that no older copy comes back. */
  async clear() {
    await this.store.load(); // another browser may have added items
    this.steps.clear();
    for (const key of this.store.keys) this.store.set(key, { isErased: true });
  }
}
