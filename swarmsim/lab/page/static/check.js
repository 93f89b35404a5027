// @ts-check
// Runs a check in short steps, and keeps the progress and the result of each stage.

import { loadVerdict, saveVerdict } from "./verdicts.js";

const MAX_SEEDS = 1_000_000;
/** Every stage first gets this many steps, so that a mistake in a late stage need not wait for the earlier stages. */
const FIRST_STEPS = 3;

/** Parse `7` or `1..200`, or return null. Seeds stay strings, because they can be too large for a number. */
export function parseSeeds(text) {
  if (!text.trim()) return { first: "", last: "", count: 0 };
  const [, first, last = first] = /^(\d{1,18})(?:\.\.(\d{1,18}))?$/.exec(text.trim()) ?? [];
  const count = first ? Number(BigInt(last) - BigInt(first)) + 1 : 0;
  return count > 0 && count <= MAX_SEEDS ? { first, last, count } : null;
}

export class Checker {
  constructor(runner, store, lab, onProgress) {
    this.runner = runner;
    this.store = store;
    this.lab = lab;
    this.onProgress = onProgress;
    /** @type {Record<string, any>} The latest check of each stage. `state` is "" until it has finished. */
    this.stages = {};
    /** @type {string[]} The stages of the latest check. */
    this.names = [];
    this.isRunning = false;
  }

  /** Load the verdicts of earlier visits. Return the report to show for this code, if there is one. */
  restore(code) {
    for (const name of Object.keys(this.lab.stages)) this.stages[name] = loadVerdict(this.store, this.lab, name);
    const current = Object.values(this.stages).filter((stage) => stage?.code === code);
    const latest = current.toSorted((a, b) => a.time - b.time).at(-1);
    this.names = current.filter(({ time }) => time === latest.time).map(({ report }) => report.stage);
    return this.mainReport;
  }

  async run(code, names, seeds) {
    this.stop();
    this.isRunning = true;
    this.names = names;
    const started = { code, seeds, time: Date.now(), done: 0, passed: 0, state: "" };
    for (const name of names) this.stages[name] = { ...started, runs: seeds.count || this.lab.stages[name] };
    this.onProgress();
    try {
      await this.runner.call("start_check", this.lab.name, code, seeds.first, seeds.last);
      const hasReport = () => names.some((name) => this.stages[name].report);
      for (const name of names) for (let i = 0; i < FIRST_STEPS && !hasReport(); i++) await this.step(name);
      for (const name of names) while (!this.stages[name].state) await this.step(name);
    } finally {
      this.isRunning = false;
      this.onProgress();
    }
  }

  async step(name) {
    const stage = this.stages[name];
    Object.assign(stage, await this.runner.call("continue_check", name, stage.runs));
    if (stage.report) stage.report.code = stage.code;
    if (stage.state && !stage.report.partialPass) saveVerdict(this.store, this.lab, name, stage);
    this.onProgress();
  }

  /** Return the check that a stage's button shows. A few seeds that pass do not replace a verdict on the same code. */
  verdictOf(name) {
    const stage = this.stages[name];
    const saved = stage?.report?.partialPass && loadVerdict(this.store, this.lab, name);
    return saved && saved.code === stage.code ? saved : stage;
  }

  stop() {
    this.runner.stop();
    this.isRunning = false;
  }

  /** Return the report of the first stage that fails. If the check has ended without one, return that of the last. */
  get mainReport() {
    const reports = this.names.flatMap((name) => this.stages[name].report ?? []);
    return reports.find(({ state }) => state !== "PASS") ?? (this.isRunning ? undefined : reports.at(-1));
  }

  get summary() {
    const states = this.names.map((name) => this.stages[name].state);
    if (this.isRunning) return "Checking…";
    if (states.includes("")) return "Stopped";
    const partialPass = this.names.map((name) => this.stages[name].report.partialPass).find(Boolean);
    const count = `${states.filter((state) => state === "PASS").length} of ${states.length} stages`;
    if (partialPass) return `${partialPass} in ${states.length === 1 ? this.names[0] : count}`;
    if (states.length === 1) return `${states[0]} ${this.names[0]}`;
    return states.length ? `${count} pass` : "";
  }
}
