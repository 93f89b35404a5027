// @ts-check
// Shows the causes of the selected event, and the sections below the picture: the timeline, Docker's tables, the event
// search, and the comparison with another run.

import { nodeLs, serviceLs, servicePs } from "./docker.js";
import { breakable, find, h, patch } from "./dom.js";
import { Lanes } from "./lanes.js";
import { Model, bisectRight, formatTime } from "./model.js";
import { Picture } from "./picture.js";
import { Recording } from "./recording.js";
import { pipelineTable } from "./state.js";

const MAX_EVENT_ROWS = 60;
/** The minimum interval between updates of the tables during playback. */
const TABLE_UPDATE_MS = 200;

/** Parse the run data that is embedded in a report. Return null if it is truncated or is not run data. */
function parseReportData(text) {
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
    /** @type {number[]} The sequence numbers of the events that match the query. */
    this.matches = [];
    /** @type {string[]} The lowercase text of each event, built when a search needs it. */
    this.searchTexts = [];
    /** @type {any} The task whose pipeline steps are shown. */
    this.task = null;
    /** @type {{ picture: Picture, recording: Recording, lanes: Lanes } | null} The run to compare with. */
    this.other = null;
    this.nextUpdateAt = 0;
    this.explainedSeq = -1;
    this.isVisible = false;
    /** If true, the tables are updated only while they are visible. */
    this.isLazy = false;
    const onVisibilityChange = (changes) => {
      this.isVisible = Boolean(changes.at(-1)?.isIntersecting);
      page.show();
    };
    new IntersectionObserver(onVisibilityChange, { rootMargin: "-20px" }).observe(find("details"));
    const search = find("search");
    search.addEventListener("input", () => this.search(search.value));
    search.addEventListener("keydown", (event) => event.key === "Enter" && this.goToMatch(event.shiftKey ? -1 : 1));
    find("service").addEventListener("change", () => this.showDockerTables());
    find("file").addEventListener("change", () => this.compare(find("file").files[0]));
  }

  redraw() {
    this.explainedSeq = -1;
    this.searchTexts = [];
    if (!this.other) return;
    this.other.picture.measure();
    this.other.lanes.kinds = this.page.lanes.kinds;
    this.other.lanes.arrange();
    this.other.lanes.isDrawn = false;
  }

  show() {
    const { page, other } = this;
    other?.picture.draw(other.recording);
    other?.lanes.move(page.time);
    this.showCauses();
    const startedAt = performance.now();
    if (this.isVisible && page.playing && startedAt < this.nextUpdateAt) return;
    if (!this.isVisible && (page.playing || this.isLazy)) return;
    this.markTimeline();
    this.showEvents();
    if (!page.model.raft) {
      this.showDockerTables();
      this.showPipeline();
    }
    this.nextUpdateAt = startedAt + Math.max(TABLE_UPDATE_MS, 5 * (performance.now() - startedAt));
  }

  /** Show the chain of causes of the selected event. */
  showCauses() {
    const { model, seq, mistakeCauses } = this.page;
    if (seq === this.explainedSeq) return;
    this.explainedSeq = seq;
    find("why-box").hidden = !seq;
    if (!seq) return;
    if (seq === model.count && mistakeCauses.length) return this.showMistakeCauses();
    const timelineTexts = model.story.filter((line) => line.seq === seq).flatMap((line) => line.words);
    const chain = model.chain(seq);
    const row = (link, i) => {
      const notes = i === 0 && timelineTexts.map((text) => h("small", null, text));
      const description = h("span", null, h("a", { href: `#e=${link.seq}` }, breakable(link.text)), notes);
      return h("li", null, h("span.when", null, formatTime(model.time(link.seq))), description);
    };
    patch(find("why"), chain.map(row));
    find("why-end").textContent = chain.length === 1 ? "The trace records no earlier cause." : "";
    find("said").textContent = `${formatTime(model.time(seq), " seconds")}: ${model.describe(seq)}`;
  }

  /** List the events that led to a wrong answer in a lab. A link moves the cursor, and the list stays. */
  showMistakeCauses() {
    const { mistakeCauses, seq } = this.page;
    const row = ([at, text]) =>
      h("li", null, h("span.when", null, formatTime(at)), h("a", { href: `#t=${at / 1e6}&e=${seq}` }, breakable(text)));
    patch(find("why"), mistakeCauses.map(row));
    find("why-end").textContent = "";
  }

  showDockerTables() {
    const { model, time } = this.page;
    const dropdown = find("service");
    const firstWithOutage = model.services.find((service) => service.short.length);
    const name = dropdown.value || (firstWithOutage ?? model.services[0])?.name;
    const options = model.services.map((service) => h("option", null, service.name));
    patch(dropdown, options);
    dropdown.value = name;
    find("node-ls").textContent = nodeLs(model, time);
    find("service-ls").textContent = serviceLs(model, time);
    if (dropdown.value) find("service-ps").textContent = servicePs(model, dropdown.value, time);
  }

  /** Highlight the latest line of the timeline, and scroll to it. */
  markTimeline() {
    const { time, seq } = this.page;
    const box = find("story");
    /** @type {any} */
    let latest = null;
    let passedSelected = false; // the selected event's line takes priority over later lines
    for (const row of box.querySelectorAll("tr[data-at]")) {
      const isPast = Number(row.dataset.at) <= time;
      if (row.classList.contains("later") === isPast) row.classList.toggle("later", !isPast);
      const isSelected = Number(row.dataset.seq) === seq;
      if (isPast && (isSelected || !passedSelected)) latest = row;
      passedSelected ||= isSelected;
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

  /**
   * Show all steps of the task that the selected event belongs to. If there is none, keep showing the previous task.
   */
  showPipeline() {
    const { model, time, seq } = this.page;
    const previous = this.task && model.tasksById.get(this.task.id);
    const keepsPrevious = previous && (!seq || model.pipeline(previous).includes(seq));
    const causes = seq && !keepsPrevious ? model.chain(seq) : [];
    const related = causes.map((link) => model.taskOf(link.seq)).find(Boolean);
    this.task = related || previous || model.tasks[0];
    patch(find("pipeline"), this.task ? pipelineTable(model, this.task, time, seq) : "This run has no tasks.");
  }

  // ---- searching ----

  search(query) {
    const { model, lanes } = this.page;
    this.query = query.trim().toLowerCase();
    const terms = this.query.split(/\s+/).filter(Boolean);
    for (let seq = this.searchTexts.length + 1; terms.length && seq <= model.count; seq++) {
      this.searchTexts.push(`${model.describe(seq)} ${model.kindOf(seq)}`.toLowerCase());
    }
    this.matches = terms.length
      ? this.searchTexts.flatMap((text, i) => (terms.every((term) => text.includes(term)) ? [i + 1] : []))
      : [];
    lanes.matches = this.matches.map((seq) => model.time(seq));
    lanes.draw();
    this.showEvents();
  }

  goToMatch(direction) {
    const { page, matches } = this;
    if (!matches.length) return;
    const currentSeq = page.seq || page.model.lastSeq(page.time);
    const next = bisectRight(matches, currentSeq);
    const previous = matches[next - 1] === currentSeq ? next - 2 : next - 1;
    // The search wraps around at both ends.
    const seq = direction > 0 ? (matches[next] ?? matches[0]) : (matches[previous] ?? matches.at(-1));
    page.stop();
    page.go(page.model.time(seq), seq);
  }

  /** List the events around the cursor, or the search results. */
  showEvents() {
    const { model, seq: selected, time, horizon } = this.page;
    const currentSeq = selected || model.lastSeq(time);
    const total = model.lastSeq(horizon);
    const matches = this.query ? this.matches : null;
    const count = matches ? bisectRight(matches, total) : total;
    const currentRow = matches ? bisectRight(matches, currentSeq) : currentSeq;
    const start = Math.max(0, Math.min(currentRow - MAX_EVENT_ROWS / 2, count - MAX_EVENT_ROWS));
    const rows = Array.from({ length: Math.min(count - start, MAX_EVENT_ROWS) }, (_, i) => {
      const seq = matches ? matches[start + i] : start + i + 1;
      const cells = [
        h("td.when", null, formatTime(model.time(seq))),
        h("td", null, h("a", { href: `#e=${seq}` }, model.describe(seq))),
      ];
      return h("tr", { key: seq, "aria-current": seq === currentSeq && "true" }, cells);
    });
    patch(find("events"), rows);
    find("count").textContent = matches ? `${count} of ${total} events` : `${total} events`;
    const current = this.isVisible && find("events").querySelector("[aria-current]");
    if (current) find("events-box").scrollTop = current.offsetTop - find("events-box").clientHeight / 2;
  }

  /** Show another run's HTML report below this one, with a shared cursor. */
  async compare(file) {
    if (!file) return;
    const { page } = this;
    const report = new DOMParser().parseFromString(await file.text(), "text/html");
    const text = (selector) => report.querySelector(selector)?.textContent ?? "";
    find("other").hidden = false;
    const data = parseReportData(text("#data"));
    if (!data) {
      find("other-title").textContent =
        `${file.name} is not a swarmsim HTML report; create one with swarmsim run --html`;
      return;
    }
    find("other-title").textContent = `${text("h1")} · ${text(".facts")}`;
    const remarks = [...report.querySelectorAll(".remark")].map((remark) => h("p.hint", null, remark.textContent));
    patch(find("other-remarks"), remarks);
    const recording = new Recording(new Model(data));
    recording.extend(data.picture?.recording);
    const canvas = document.createElement("canvas");
    find("other-lanes").replaceChildren(canvas);
    const lanes = new Lanes(canvas, recording.model, (time, target) => page.onSeek(time, target === null ? null : {}));
    lanes.recording = recording;
    this.other = { picture: new Picture(find("other-picture"), page), recording, lanes };
    const end = Math.max(recording.model.end, page.model.end);
    for (const [source, mirror] of [
      [page.lanes, lanes],
      [lanes, page.lanes],
    ]) {
      source.end = end;
      source.onViewportChange = (from, length) => {
        if (mirror.from !== from || mirror.until !== from + length) mirror.show(from, length);
      };
    }
    page.lanes.show(0, end);
    page.redraw();
  }
}
