// @ts-check
// The live page on a student's own code. It adds her prints, the report of her mistake, and the clients' commands.

import { find, h, patch, prefersReducedMotion } from "../../../analysis/web/static/dom.js";
import { LivePage } from "../../../analysis/web/static/live.js";
import { bisectRight, formatTime } from "../../../analysis/web/static/model.js";
import { FIRST_RUN, onRunChange, resumeFirstRun, saveRun } from "../../../tools/play/static/runs.js";

const MAX_SHOWN_PRINTS = 200;
const COMMAND_LABELS = { append: "Append to x", get: "Get x" };

/** @param {import("../../../analysis/web/static/live.js").Transport} transport */
export async function openLabPlayground(transport) {
  const page = new LabPlayground(transport);
  const { ok, error } = await page.request({ op: "open" });
  if (!ok) {
    page.notify(error, true);
    return page;
  }
  // In the frame of the labs' page, "Run my code" starts from the beginning.
  if (!window.frameElement) {
    await resumeFirstRun(page);
    onRunChange(page, () => saveRun(page, FIRST_RUN));
  }
  if (!prefersReducedMotion()) page.play();
  return page;
}

function createWithId(tag, id, className = "") {
  return Object.assign(document.createElement(tag), { id, className });
}

class LabPlayground extends LivePage {
  constructor(transport) {
    super(transport);
    /** @type {{ key: number, at: number, node: string, text: string }[]} A note of the playground has no node. */
    this.prints = [];
    /** @type {number[]} */
    this.printTimes = [];
    this.shownPrints = ""; // identifies the contents of the list
    /** @type {{ lines: string[], node: string } | undefined} */
    this.failure = undefined;
    this.hasStopped = false;
    find("explain").after(createWithId("section", "mistake", "card"), createWithId("section", "prints-box", "card"));
    find("more").before(createWithId("span", "commands"));
    find("reset").title = "Read your file again, and start from the beginning";
    const filter = { id: "prints-filter", type: "search", placeholder: "filter", "aria-label": "Filter your prints" };
    patch(find("prints-box"), [
      h("header", null, h("h2", null, "Your prints"), h("input", { ...filter, oninput: () => this.showPrints() })),
      h("ol", { id: "prints", tabindex: 0, "aria-label": "Your prints" }),
    ]);
    this.addEventListener("time", () => this.showPrints());
    new ResizeObserver(() => this.scrollPrints()).observe(find("prints"));
  }

  can(verb) {
    return verb !== "configure" && verb !== "save" && super.can(verb);
  }

  applyResponse(response) {
    if (!response.position) return;
    if (response.setup) [this.prints, this.printTimes] = [[], []];
    for (const [type, at, node, text] of response.recording.rows) {
      if (type !== "print") continue;
      for (const line of text.split("\n")) {
        this.prints.push({ key: this.prints.length, at, node, text: line });
        this.printTimes.push(at);
      }
    }
    this.failure = response.failure;
    this.hasStopped = Boolean(response.stopped);
    // The simulation is ahead of the cursor, so playback continues up to a mistake.
    super.applyResponse(this.failure ? { ...response, stopped: "" } : response);
  }

  startOver(setup) {
    this.stopAt = Infinity;
    this.notify("");
    super.startOver(setup);
    const button = (op) => h("button.primary", { onclick: () => this.act({ [op]: "x" }) }, COMMAND_LABELS[op]);
    patch(find("commands"), setup.commands.map(button));
  }

  nextTime(elapsed) {
    if (this.hasStopped) this.stopAt = this.model.end;
    return super.nextTime(elapsed);
  }

  change(request, reportsError = true) {
    if (this.hasStopped && this.time < this.model.end) this.following = false;
    return super.change(request, reportsError);
  }

  show() {
    const failure = this.time >= this.model.end ? this.failure : undefined;
    const node = failure?.node || undefined;
    if (node !== this.focus.highlight[0]?.node) {
      this.focus = { ...this.focus, highlight: node ? [{ node }] : [] };
      this.picture.invalidate();
    }
    const [rule, details, ...notes] = failure?.lines ?? [];
    const report = failure && [
      h("h2", { role: "alert" }, rule),
      h("p", null, details),
      notes.map((note) => h("code", null, note.trim())),
      h("p.hint", null, "Step back to see how it happened. After you have changed your file, press Start over."),
    ];
    patch(find("mistake"), report);
    super.show();
  }

  /** List the latest prints up to the cursor's time. */
  showPrints() {
    const count = bisectRight(this.printTimes, this.time);
    const filter = find("prints-filter").value.trim();
    const contents = String([this.position?.[0], count, filter]);
    if (contents === this.shownPrints) return;
    this.shownPrints = contents;
    const items = [];
    for (let i = count - 1; i >= 0 && items.length < MAX_SHOWN_PRINTS; i--) {
      const { key, at, node, text } = this.prints[i];
      if (!`${node} ${text}`.includes(filter)) continue;
      const when = h("a.when", { href: `#t=${at / 1e6}`, tabindex: -1 }, formatTime(at));
      items.unshift(h("li", { key }, when, node ? [h("b", null, node), h("samp", null, text)] : h("i", null, text)));
    }
    const hint = filter ? "Nothing matches the filter." : "What your code prints with print() appears here.";
    patch(find("prints"), items.length ? items : h("li.hint", { key: "hint" }, hint));
    this.scrollPrints();
  }

  scrollPrints() {
    find("prints").scrollTop = find("prints").scrollHeight;
  }
}
