// @ts-check
// The causes of the selected event, and all that stands below the picture: timeline, Docker's tables, search, comparison.

import { nodeLs, serviceLs, servicePs } from "./docker.js";
import { find, h, patch } from "./dom.js";
import { Lanes } from "./lanes.js";
import { Model, after, clock } from "./model.js";
import { Picture } from "./picture.js";
import { Recording } from "./recording.js";
import { pipelineTable } from "./state.js";

const MAX_EVENT_ROWS = 60;
/** The least time between two updates of the tables while time passes, in milliseconds. */
const TABLES_PAUSE = 200;

/** The run in the text of a report's data element; null if the text is something else, or is cut off. */
function reportDataIn(text) {
  try {
    const data = JSON.parse(text);
    return data.events ? data : null;
  } catch {
    return null;
  }
}

export class Details {
  /** @param {import("./page.js").Page} page */
  constructor(page) {
    this.page = page;
    this.query = "";
    /** @type {number[]} */
    this.found = [];
    /** @type {string[]} */
    this.texts = [];
    /** @type {any} */
    this.task = null;
    /** @type {{ picture: Picture, recording: Recording, lanes: Lanes } | null} */
    this.other = null;
    this.due = 0;
    this.explained = -1;
    this.isVisible = false;
    /** Whether the tables are updated only while they are in sight. */
    this.isLazy = false;
    new IntersectionObserver(
      (changes) => {
        this.isVisible = Boolean(changes.at(-1)?.isIntersecting);
        page.show();
      },
      { rootMargin: "-20px" },
    ).observe(find("details"));
    const search = find("search");
    search.addEventListener("input", () => this.search(search.value));
    search.addEventListener("keydown", (event) => event.key === "Enter" && this.match(event.shiftKey ? -1 : 1));
    find("service").addEventListener("change", () => this.docker());
    find("file").addEventListener("change", () => this.compare(find("file").files[0]));
  }

  redraw() {
    this.explained = -1;
    this.texts = [];
    if (!this.other) return;
    this.other.picture.measure();
    this.other.lanes.kinds = this.page.lanes.kinds;
    this.other.lanes.arrange();
    this.other.lanes.drawn = false;
  }

  show() {
    const { page, other } = this;
    other?.picture.draw(other.recording);
    other?.lanes.move(page.time);
    this.why();
    const began = performance.now();
    if (this.isVisible ? page.playing && began < this.due : page.playing || this.isLazy) return;
    this.lines();
    this.events();
    if (!page.model.raft) {
      this.docker();
      this.pipeline();
    }
    this.due = began + Math.max(TABLES_PAUSE, 5 * (performance.now() - began));
  }

  /** The chain of causes of the selected event. */
  why() {
    const { model, seq } = this.page;
    if (seq === this.explained) return;
    this.explained = seq;
    find("why-box").hidden = !seq;
    if (!seq) return;
    const words = model.story.filter((line) => line.seq === seq).flatMap((line) => line.words);
    const chain = model.chain(seq);
    const row = (link, i) =>
      h(
        "li",
        null,
        h("span.when", null, clock(model.time(link.seq))),
        h(
          "span",
          null,
          h("a", { href: `#e=${link.seq}` }, link.text),
          !i && words.map((text) => h("small", null, text)),
        ),
      );
    patch(find("why"), chain.map(row));
    find("why-end").textContent = chain.length === 1 ? "The trace records no earlier cause." : "";
    find("said").textContent = `${clock(model.time(seq))} seconds: ${model.said(seq)}`;
  }

  docker() {
    const { model, time } = this.page;
    const choice = find("service");
    const first = model.services.find((service) => service.short.length) ?? model.services[0];
    const name = choice.value || first?.name;
    patch(
      choice,
      model.services.map((service) => h("option", null, service.name)),
    );
    choice.value = name;
    find("node-ls").textContent = nodeLs(model, time);
    find("service-ls").textContent = serviceLs(model, time);
    if (choice.value) find("service-ps").textContent = servicePs(model, choice.value, time);
  }

  /** Mark the latest line of the timeline, and scroll to it. */
  lines() {
    const { time, seq } = this.page;
    const box = find("story");
    /** @type {any} */
    let latest = null;
    let asked = false; // the line of the selected event wins over later ones
    for (const row of box.querySelectorAll("tr[data-at]")) {
      const past = Number(row.dataset.at) <= time;
      if (row.classList.contains("later") === past) row.classList.toggle("later", !past);
      const same = Number(row.dataset.seq) === seq;
      if (past && (same || !asked)) latest = row;
      asked ||= same;
    }
    const marked = box.querySelector("[aria-current]");
    if (latest === marked) return;
    marked?.removeAttribute("aria-current");
    if (!latest) return;
    latest.setAttribute("aria-current", "true");
    const top = latest.offsetTop;
    if (top < box.scrollTop + 30 || top + latest.offsetHeight > box.scrollTop + box.clientHeight) {
      box.scrollTop = Math.max(0, top - box.clientHeight / 2);
    }
  }

  /** All steps of the task that the selected event belongs to. If it belongs to none, the last task stays. */
  pipeline() {
    const { model, time, seq } = this.page;
    const known = this.task && model.tasksById.get(this.task.id);
    const keep = known && (!seq || model.pipeline(known).includes(seq));
    const related = keep
      ? known
      : seq &&
        model
          .chain(seq)
          .map((link) => model.taskOf(link.seq))
          .find(Boolean);
    this.task = related || known || model.tasks[0];
    find("pipeline").replaceChildren(
      ...(this.task ? pipelineTable(model, this.task, time, seq) : ["This run has no tasks."]),
    );
  }

  // ---- searching ----

  search(query) {
    const { model, lanes } = this.page;
    this.query = query.trim().toLowerCase();
    const words = this.query.split(/\s+/).filter(Boolean);
    for (let seq = this.texts.length + 1; words.length && seq <= model.count; seq++) {
      this.texts.push(`${model.said(seq)} ${model.kindOf(seq)}`.toLowerCase());
    }
    this.found = words.length
      ? this.texts.flatMap((text, i) => (words.every((word) => text.includes(word)) ? [i + 1] : []))
      : [];
    lanes.matches = this.found.map((seq) => model.time(seq));
    lanes.draw();
    this.events();
  }

  match(by) {
    const { page, found } = this;
    if (!found.length) return;
    const here = page.seq || page.model.last(page.time);
    const place = after(found, here);
    const seq =
      by > 0 ? (found[place] ?? found[0]) : (found[place - (found[place - 1] === here ? 2 : 1)] ?? found.at(-1));
    page.stop();
    page.go(page.model.time(seq), seq);
  }

  /** The events around the cursor, or those that were searched for. */
  events() {
    const { model, seq: selected, time, horizon } = this.page;
    const here = selected || model.last(time);
    const total = model.last(horizon);
    const all = this.query ? this.found : null;
    const count = all ? after(all, total) : total;
    const start = Math.max(0, Math.min((all ? after(all, here) : here) - MAX_EVENT_ROWS / 2, count - MAX_EVENT_ROWS));
    const rows = Array.from({ length: Math.min(count - start, MAX_EVENT_ROWS) }, (_, i) => {
      const seq = all ? all[start + i] : start + i + 1;
      const cells = [
        h("td.when", null, clock(model.time(seq))),
        h("td", null, h("a", { href: `#e=${seq}` }, model.said(seq))),
      ];
      return h("tr", { key: seq, "aria-current": seq === here && "true" }, cells);
    });
    patch(find("events"), rows);
    find("count").textContent = all ? `${count} of ${total} events` : `${total} events`;
    const current = this.isVisible && find("events").querySelector("[aria-current]");
    if (current) find("events-box").scrollTop = current.offsetTop - find("events-box").clientHeight / 2;
  }

  /** Show another run's report below, under the same cursor. */
  async compare(file) {
    if (!file) return;
    const { page } = this;
    const report = new DOMParser().parseFromString(await file.text(), "text/html");
    const text = (selector) => report.querySelector(selector)?.textContent ?? "";
    find("other").hidden = false;
    const data = reportDataIn(text("#data"));
    if (!data) {
      find("other-title").textContent =
        `${file.name} is not a swarmsim HTML report; create one with swarmsim run --html`;
      return;
    }
    find("other-title").textContent = `${text("h1")} · ${text(".facts")}`;
    patch(
      find("other-remarks"),
      [...report.querySelectorAll(".remark")].map((one) => h("p.hint", null, one.textContent)),
    );
    const recording = new Recording(new Model(data));
    recording.extend(data.picture?.recording);
    const canvas = document.createElement("canvas");
    find("other-lanes").replaceChildren(canvas);
    const lanes = new Lanes(canvas, recording.model, (time, what) => page.pointed(time, what === null ? null : {}));
    lanes.recording = recording;
    this.other = { picture: new Picture(find("other-picture"), page), recording, lanes };
    const end = Math.max(recording.model.end, page.model.end);
    for (const [one, two] of [
      [page.lanes, lanes],
      [lanes, page.lanes],
    ]) {
      one.end = end;
      one.moved = (from, length) => {
        if (two.from !== from || two.until !== from + length) two.show(from, length);
      };
    }
    page.lanes.show(0, end);
    page.redraw();
  }
}
