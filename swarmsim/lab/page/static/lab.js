// @ts-check
// The labs' page. Its address, such as `lab.html#lab=raft&stage=2&seeds=1..50`, only fills in the form. It never holds
// code, and the student's code runs only after she presses Check or "Run my code".

import { find, h, patch } from "../../../analysis/web/static/dom.js";
import { ProgressStore } from "../../../tools/play/static/progress.js";
import { loadTypedTexts, saveTypedTexts } from "../../../tools/play/static/storage.js";
import { Checker, parseSeeds } from "./check.js";
import { CodePane, showMessage } from "./code.js";
import { presentFrames, showFrame } from "./frames.js";
import { LabRunner } from "./hosts.js";
import { LogPane } from "./log.js";
import { reportBody, stageButton } from "./results.js";

const TABS = { code: "Code", handout: "Handout", result: "Result", log: "Log", playground: "Playground" };
/** Matches if the code and the viewer do not fit side by side. */
const NARROW_WINDOW = window.matchMedia("(max-width: 1249px)");

function linked(key) {
  return new URLSearchParams(window.location.hash.slice(1)).get(key) ?? "";
}

export async function openLab(labs, host) {
  const linkedLab = () => labs.find(({ name }) => name === linked("lab")) ?? labs[0];
  const lab = linkedLab();
  const link = ({ name, title }) => h("a", { href: `#lab=${name}`, "aria-current": String(name === lab.name) }, title);
  document.title = `${lab.title} lab · swarmsim`;
  patch(find("labs"), labs.map(link));
  find("handout").innerHTML = lab.handout; // swarmsim's own text
  for (const anchor of find("handout").querySelectorAll("a")) anchor.target = "_blank";
  for (const block of find("handout").querySelectorAll("pre")) block.tabIndex = 0; // so that arrow keys can scroll it
  const page = new LabPage(lab, host);
  window.onhashchange = () => (linkedLab() === lab ? page.readAddress() : window.location.reload());
  await page.open();
}

class LabPage {
  constructor(lab, host) {
    this.lab = lab;
    this.stageNames = Object.keys(lab.stages);
    this.requiredStages = this.stageNames.filter((name) => !lab.optional.includes(name));
    this.code = new CodePane(host, lab, () => this.render());
    this.store = new ProgressStore(host.keepsFiles ? host.ask : null, showMessage);
    this.checker = new Checker(new LabRunner(host, lab.name), this.store, lab, () => this.onProgress());
    this.playRunner = new LabRunner(host, lab.name);
    this.log = new LogPane(lab.name);
    this.tab = "handout";
    this.isStarting = true;
    /** @type {any} The report under Result. */
    this.report = undefined;
    /** True once the student has chosen the report or clicked in its animation. A later one then does not replace it. */
    this.keepsReport = false;
    /** @type {{ code: string, line: number, hasStarted: boolean } | null} */
    this.playground = null;
    this.playgroundError = "";
  }

  async open() {
    const options = this.stageNames.map((name) => h("option", { value: name }, this.stageTitle(name)));
    const all = this.lab.optional.length ? `Stages 1 to ${this.requiredStages.length}` : "All stages";
    patch(find("chosen-stage"), [h("option", { value: "" }, all), options]);
    this.readAddress();
    const warning = await this.store.load();
    await this.code.open();
    if (warning) showMessage(warning);
    const restored = this.checker.restore(this.code.text);
    if (restored) this.showReport(restored);
    this.bindControls();
    this.present(String(loadTypedTexts("presenting")) === "true");
    const { runner } = this.checker;
    runner.prepare().catch((error) => showMessage(`The simulator is not running: ${error.message}`));
    await runner.queue;
    this.isStarting = false;
    this.render();
  }

  bindControls() {
    find("check").disabled = false;
    find("check-form").onchange = () => this.writeAddress();
    find("check-form").onsubmit = (event) => {
      event.preventDefault();
      this.check();
    };
    find("stop").onclick = () => {
      if (this.checker.isRunning) this.checker.stop();
      else this.stopPlayground();
      this.render();
    };
    find("run").onclick = () => this.startPlayground();
    find("present").onclick = () => this.present(!document.body.classList.contains("presenting"));
    NARROW_WINDOW.onchange = () => this.render();
    const onKey = (event) => {
      if (!(event.ctrlKey || event.metaKey) || !["Enter", "s"].includes(event.key)) return;
      event.preventDefault();
      event.stopPropagation();
      if (event.key === "Enter") this.check(); // Ctrl + S has nothing to do, because every change is saved
    };
    window.addEventListener("keydown", onKey, true);
  }

  readAddress() {
    const stage = this.stageNames.find((name, i) => [name, String(i + 1)].includes(linked("stage"))) ?? "";
    find("chosen-stage").value = stage;
    find("seeds").value = linked("seeds");
    this.suggestSeeds();
    if (linked("stage") && !stage) showMessage(`This lab has no stage “${linked("stage")}”.`);
    if (linked("lab") && linked("lab") !== this.lab.name) showMessage(`There is no lab “${linked("lab")}”.`);
  }

  writeAddress() {
    const fields = Object.entries({
      lab: this.lab.name,
      stage: find("chosen-stage").value,
      seeds: find("seeds").value,
    });
    window.history.replaceState(null, "", `#${new URLSearchParams(fields.filter(([, value]) => value))}`);
    this.suggestSeeds();
  }

  /** Show in the empty field which seeds a check of the chosen stage uses. */
  suggestSeeds() {
    const stage = find("chosen-stage").value || this.requiredStages[0];
    find("seeds").placeholder = `seeds 1..${this.lab.stages[stage]}`;
  }

  present(isOn) {
    saveTypedTexts("presenting", isOn); // shared with the viewer
    document.body.classList.toggle("presenting", isOn);
    find("present").setAttribute("aria-pressed", String(isOn));
    presentFrames();
    this.render();
  }

  // ---- checking ----

  check() {
    const seeds = parseSeeds(find("seeds").value);
    if (!seeds) {
      find("seeds").addEventListener("input", () => showMessage(""), { once: true });
      return showMessage("Write the seeds as 7 or as 1..1000, and at most a million of them.");
    }
    const chosen = find("chosen-stage").value;
    showMessage("");
    this.tab = "result";
    this.keepsReport = false;
    this.showReport(undefined);
    this.checker.run(this.code.text, chosen ? [chosen] : this.requiredStages, seeds).catch((error) => {
      showMessage(`The check could not be finished: ${error.message}. You can check again.`);
    });
  }

  onProgress() {
    this.keepsReport ||= find("animation").contains(document.activeElement);
    if (!this.keepsReport && this.checker.mainReport !== this.report) this.showReport(this.checker.mainReport);
    else this.render();
  }

  showReport(report) {
    this.report = report;
    this.render();
    const src = report?.page && URL.createObjectURL(new Blob([report.page], { type: "text/html" }));
    showFrame(find("animation"), src && { src, title: "Animation" });
    this.code.mark(report ?? { line: 0 });
  }

  /** Show the stage's report. If it has none, choose the stage for the next check. */
  openStage(name) {
    const report = this.checker.stages[name]?.report;
    if (!report) {
      find("chosen-stage").value = name;
      return this.writeAddress();
    }
    this.tab = "result";
    this.keepsReport = true;
    this.showReport(report);
  }

  // ---- the playground ----

  async startPlayground() {
    this.stopPlayground();
    const playground = { code: this.code.text, line: 0, hasStarted: false };
    this.playground = playground;
    this.code.mark(playground);
    this.render();
    const call = async (name, ...values) => {
      const answer = await this.playRunner.call(name, ...values).catch((error) => {
        this.stopPlayground(`The playground has stopped: ${error.message}.`);
        return {};
      });
      const line = answer.failure?.line ?? 0;
      if (line !== playground.line) {
        playground.line = line;
        this.code.mark(playground);
        this.render();
      }
      return answer;
    };
    const { failure } = await call("start_playground", this.lab.name, playground.code);
    if (failure) this.stopPlayground(failure.lines.join(" "));
    if (!this.playground) return;
    playground.hasStarted = true;
    this.render();
    const request = async (request) => {
      // A hidden playground waits, so that she misses nothing and a check is not slowed down.
      while (find("playground-pane").hidden) await new Promise((resolve) => setTimeout(resolve, 200));
      if (this.playground !== playground) return {};
      if (request.op !== "reset") return call("play", JSON.stringify(request));
      const code = this.code.text;
      const answer = await call("play", JSON.stringify(request), this.lab.name, code);
      if (answer.ok) playground.code = code;
      this.code.mark(playground);
      this.render();
      return answer;
    };
    showFrame(find("playground"), { src: "lab-playground.html", title: "Playground", transport: { request } });
  }

  stopPlayground(error = "") {
    this.playRunner.stop();
    this.playground = null;
    this.playgroundError = error;
    showFrame(find("playground"), null);
    this.render();
  }

  playgroundNote() {
    const { playground } = this;
    if (this.playgroundError) return h("span.bad", null, this.playgroundError);
    if (!playground) return "Run your code live, cause faults with the mouse, and see what it prints.";
    if (!playground.hasStarted) return "Starting…";
    if (playground.code !== this.code.text) return "You have changed your code. Run it again to use the changes.";
    return this.lineButton(playground);
  }

  // ---- drawing ----

  openTab(tab) {
    this.tab = tab;
    this.render();
    if (tab === "playground") this.playRunner.prepare().catch(() => {}); // "Run my code" reports any error
    if (tab === "log") this.log.scrollToEnd();
  }

  stageTitle(name) {
    return `${this.stageNames.indexOf(name) + 1} ${name}${this.lab.optional.includes(name) ? " (optional)" : ""}`;
  }

  lineButton(place) {
    const onclick = () => {
      if (find("code-pane").hidden) this.openTab("code");
      this.code.mark(place);
    };
    return place.line > 0 && place.code === this.code.text && h("button", { onclick }, `Show line ${place.line}`);
  }

  render() {
    const { checker, report } = this;
    this.renderTabs();
    const isOutdated = !checker.isRunning && checker.names.some((name) => checker.stages[name].code !== this.code.text);
    patch(find("status"), this.isStarting ? "Starting Python…" : [checker.summary, isOutdated && " (older code)"]);
    find("stop").disabled = !checker.isRunning && !this.playground;
    const stages = this.stageNames.map((name) =>
      stageButton(this.stageTitle(name), checker.verdictOf(name), {
        isRunning: checker.isRunning && checker.names.includes(name),
        isShown: report?.stage === name,
        code: this.code.text,
        onclick: () => this.openStage(name),
      }),
    );
    patch(find("stages"), stages);
    patch(find("report"), this.resultBody());
    this.log.show(report);
    patch(find("playground-note"), this.playgroundNote());
  }

  resultBody() {
    const { checker, report } = this;
    if (!report) return checker.isRunning ? "No run has failed so far." : "Press Check to run your code under faults.";
    const latest = checker.stages[report.stage].report;
    const smallest = h("button.primary", { onclick: () => this.showReport(latest) }, "Show the smallest scenario");
    return reportBody(report, report.code !== this.code.text, [latest !== report && smallest, this.lineButton(report)]);
  }

  renderTabs() {
    const { classList, dataset } = document.body;
    const tabs = Object.keys(TABS);
    const current = (dataset.tab = this.tab);
    const isOnePane = current === "code" || NARROW_WINDOW.matches || classList.contains("presenting");
    classList.toggle("one-pane", isOnePane);
    classList.toggle("has-picture", current === "playground" || (current === "result" && Boolean(this.report?.page)));
    for (const tab of tabs) find(`${tab}-pane`).hidden = tab !== current && (isOnePane || tab !== "code");
    const button = (tab) =>
      h("button", { key: tab, "aria-pressed": String(tab === current), onclick: () => this.openTab(tab) }, TABS[tab]);
    patch(find("views"), tabs.map(button));
  }
}
