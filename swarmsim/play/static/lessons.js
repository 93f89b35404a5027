// @ts-check
// The lessons: a panel beside the picture that plays a story step by step, and ends with a challenge.

import { blockMarkup, find, h, inlineMarkup, patch, prefersReducedMotion } from "../../web/static/dom.js";
import { openLive } from "../../web/static/live.js";
import { Playground } from "./playground.js";
import { StepProgress, keepRun, passedLessons, resumeRun, showAddress } from "./progress.js";

/** The scene of a lesson's challenge, in `setup.place`. */
const CHALLENGE_SCENE = -1;

/**
 * Start the page at the lesson or the scenario that its address names.
 * @param {any[]} lessons
 * @param {import("../../web/static/live.js").Transport} transport
 * @param {any[]} links more items for the page's header
 */
export async function openClassroom(lessons, transport, links = []) {
  const classroom = new Classroom(await openLive(transport), lessons, links);
  window.addEventListener("hashchange", () => classroom.followAddress());
  classroom.followAddress();
  return classroom;
}

/** The steps of a lesson, and its challenge if it has one. */
function partsOf(lesson) {
  return lesson.challenge ? [...lesson.steps, lesson.challenge] : lesson.steps;
}

/** `verdict` is the answer to the latest check, until the student acts again. */
function newAttempt() {
  return { verdict: /** @type {any} */ (null), failures: 0, isChecking: false, isSolved: false };
}

class Classroom {
  /** @param {import("../../web/static/live.js").LivePage} page */
  constructor(page, lessons, links) {
    this.page = page;
    this.lessons = lessons;
    this.links = links;
    /** @type {any} null in the playground */
    this.lesson = null;
    this.index = 0;
    /** Whether the simulation shows the step that the panel shows. */
    this.isReady = false;
    this.progress = new StepProgress();
    this.challenge = newAttempt();
    /** The address under which the actions of the current run are kept; "" while none are. */
    this.keptAs = "";
    this.visits = 0;
    this.playground = new Playground(page, (address) => this.leave(address));
    this.menu = find("top").insertBefore(document.createElement("nav"), find("top").querySelector(".tools"));
    this.menu.id = "classroom";
    page.addEventListener("time", () => this.keepToStep());
    page.addEventListener("action", (event) => this.acted(/** @type {CustomEvent} */ (event).detail));
    page.addEventListener("stop", () => this.keep());
    window.addEventListener("pagehide", () => this.keep());
  }

  get step() {
    return this.lesson?.steps[this.index];
  }

  get key() {
    return `${this.lesson.name} ${this.index}`;
  }

  /** The student's choice in this step, and whether it was watched to its end. */
  get state() {
    return this.progress.of(this.lesson, this.step);
  }

  /** A solution that was only shown is not kept. */
  keep() {
    const { keptAs, lesson, page } = this;
    const isCurrent = (page.setup.place?.lesson ?? null) === (lesson?.name ?? null);
    if (keptAs && isCurrent && !(lesson && this.challenge.isSolved)) keepRun(page, keptAs);
  }

  // ---- moving between steps ----

  async followAddress() {
    const asked = new URLSearchParams(window.location.hash.slice(1));
    const name = asked.get("lesson") ?? this.page.setup.place?.lesson;
    if (asked.has("scenario") || asked.has("play") || !name) {
      this.keep();
      this.keptAs = "";
      if (!this.lesson) this.leave();
      return this.playground.follow(asked);
    }
    const lesson = this.lessons.find((one) => one.name === name);
    const step = asked.get("step") === "challenge" ? Infinity : Math.floor(Number(asked.get("step"))) || 0;
    const index = lesson && Math.max(0, Math.min(step - lesson.steps[0].number, partsOf(lesson).length - 1));
    this.page.actions.leaveDialog();
    if (lesson) return this.open(lesson, index, true);
    await this.open(this.lessons[0], 0, true);
    this.page.notify(
      `This link names the lesson “${name.slice(0, 60)}”, which does not exist here. This is the first lesson.`,
      true,
    );
  }

  /** With `follows`, the address names this place already. A challenge continues with the actions taken in this tab. */
  async open(lesson, index, follows = false) {
    const { page } = this;
    const visit = ++this.visits;
    const step = lesson.steps[index];
    const { start, view, hide, highlight = [] } = step ?? lesson.challenge;
    const { place } = page.setup;
    const isThere =
      place?.lesson === lesson.name && place.scene === (step?.scene ?? CHALLENGE_SCENE) && page.model.end >= start;
    const address = `#${new URLSearchParams({ lesson: lesson.name, step: step?.number ?? "challenge" })}`;
    this.keep();
    this.keptAs = "";
    this.isReady = false;
    this.lesson = lesson;
    this.index = index;
    this.challenge = newAttempt();
    page.stop();
    page.notify("");
    page.allow([]);
    page.hideFuture(true);
    page.setFocus({ hide, highlight, start });
    showAddress(address, follows);
    this.render();
    if (window.scrollY > 0) window.scrollTo(0, 0);
    if (!(isThere && step)) {
      const answer = await page.request({ op: "lesson", name: lesson.name, step: index });
      if (visit !== this.visits) return;
      if (!answer.ok) return page.notify(answer.error, true);
    }
    if (!step) await resumeRun(page, address);
    if (visit !== this.visits) return;
    page.actions.resumes = false;
    page.dismiss();
    page.setView(view);
    page.go(step ? start : page.model.end);
    page.setSpeed(step ? (step.until - start) / 1e6 / step.seconds : page.setup.pace.speed);
    const length = step && lesson.steps.findLast((one) => one.scene === step.scene).until * 1.05;
    page.lanes.show(0, Math.min(length || Infinity, page.setup.pace.window));
    if (step?.select) page.select({ kind: "node", name: step.select });
    if (!step) page.allow([...lesson.challenge.allow, "reset", "undo"]);
    this.keptAs = step ? "" : address;
    this.isReady = true;
    this.render();
    if (step && this.state.isWatched) await this.skip(visit);
  }

  /** The playground takes over. */
  leave(address = "") {
    this.visits++;
    this.keptAs = address;
    this.page.setFocus();
    this.lesson = null;
    this.page.allow(null);
    this.page.hideFuture(false);
    this.render();
  }

  // ---- the story ----

  /** The cursor stays at the start of a step until a prediction is made, and never passes the step's end. */
  keepToStep() {
    const { page, step } = this;
    if (!step || !this.isReady) return;
    const isOpen = step.ask && this.state.choice === undefined;
    const limit = isOpen ? step.start : step.until;
    if (page.time > limit) {
      page.go(limit);
      page.stop();
      if (isOpen) page.notify("Make a prediction first. Then the simulation goes on.");
    } else if (page.time === step.until && !this.state.isWatched) {
      this.progress.set(this.lesson, step, this.state.choice ?? 0, true);
      this.render();
      this.reveal();
    }
  }

  async watch(choice = 0) {
    const { page, step, visits } = this;
    if (this.state.choice === undefined) this.progress.set(this.lesson, step, choice, false);
    page.notify("");
    page.stop();
    page.go(step.start);
    this.render();
    if (!this.page.panel.contains(document.activeElement)) find("lesson-next")?.focus({ preventScroll: true });
    this.showPicture();
    if (!prefersReducedMotion()) return page.playUntil(step.until);
    await this.skip(visits);
  }

  /** Jump to the end of the step. */
  async skip(visit = this.visits) {
    const { page, step } = this;
    page.stop();
    while (page.model.end < step.until && visit === this.visits) {
      const { ok, stopped } = await page.request({ op: "advance", to: step.until });
      if (!ok || stopped) return;
    }
    if (visit === this.visits) page.go(step.until);
  }

  /** On a phone, the picture and the panel do not fit on the screen together. */
  showPicture() {
    find("stage").scrollIntoView({ block: "nearest" });
  }

  reveal() {
    this.page.panel.querySelector(".result-text")?.scrollIntoView({ block: "nearest" });
  }

  // ---- the challenge ----

  acted({ op }) {
    this.challenge.verdict = null;
    if (op === "reset") this.challenge.isSolved = false;
    this.keep();
    this.render();
  }

  /** The simulator lets the last action take effect and judges the run. The picture catches up before the verdict appears. */
  async check() {
    const { page, challenge, visits } = this;
    page.stop();
    page.notify("");
    challenge.verdict = null;
    challenge.isChecking = true;
    this.render();
    const answer = await page.request({ op: "check" });
    if (visits !== this.visits) return;
    const { speed, revision } = page;
    if (answer.ok && !prefersReducedMotion()) {
      page.setSpeed(Math.max(speed, (answer.now - page.time) / 1e6 / (challenge.isSolved ? 10 : 3)));
      await page.playUntil(answer.now);
      if (visits !== this.visits) return;
      page.setSpeed(speed);
    } else if (answer.ok) page.go(answer.now);
    else page.notify(answer.error, true);
    challenge.isChecking = false;
    if (answer.ok && revision === page.revision) {
      challenge.verdict = answer;
      if (!answer.passed) challenge.failures++;
      else if (!challenge.isSolved) passedLessons(this.lesson.name);
    }
    this.render();
    this.reveal();
  }

  async solve() {
    const { page, lesson, challenge, visits } = this;
    page.stop();
    const { ok, error } = await page.request({ op: "solve" });
    if (visits !== this.visits) return;
    if (!ok) return page.notify(error, true);
    challenge.isSolved = true;
    page.go(lesson.challenge.start);
    this.showPicture();
    await this.check();
  }

  // ---- showing ----

  render() {
    const { lesson, page } = this;
    const button = (label, onclick) => h("button", { key: label, onclick }, label);
    const own = lesson
      ? []
      : [button("Scenario…", () => this.playground.edit()), button("Share…", () => this.playground.share())];
    patch(this.menu, [
      button("Lessons", () => this.list()),
      lesson && button("Playground", () => this.playground.choose()),
      own,
      this.links,
    ]);
    document.body.classList.toggle("in-challenge", Boolean(lesson && !this.step));
    document.title = `${lesson?.title ?? "Playground"} · swarmsim`;
    page.panel.classList.toggle("lesson", Boolean(lesson));
    page.panel.setAttribute("aria-busy", String(Boolean(lesson) && !this.isReady));
    patch(page.panel, lesson && [this.stepList(), this.step ? this.stepBody() : this.challengeBody()]);
  }

  stepList() {
    const { lesson } = this;
    const dot = (part, i) => {
      const { title, number } = part;
      const isChallenge = i === lesson.steps.length;
      const label = isChallenge ? `Challenge: ${title}` : `Step ${number}: ${title}`;
      const done = isChallenge ? passedLessons().has(lesson.name) : this.progress.of(lesson, part).isWatched;
      const attributes = {
        class: done ? "done" : "",
        title: label,
        "aria-label": label,
        "aria-current": i === this.index && "step",
      };
      return h("button", { ...attributes, onclick: () => this.open(lesson, i) }, isChallenge ? "★" : number);
    };
    return h(
      "nav.steps",
      { "aria-label": "Steps" },
      partsOf(lesson).map(dot),
      lesson.terms.length > 0 && h("button.terms", { onclick: () => this.terms() }, "Terms"),
    );
  }

  stepBody() {
    const { lesson, step, index, isReady } = this;
    const { choice, isWatched } = this.state;
    const option = (text, i) =>
      h("button.choice", { disabled: !isReady, onclick: () => this.watch(i + 1) }, inlineMarkup(text));
    const isRight = choice === step.answer;
    const [mine, right] = [step.choices[(choice ?? 0) - 1], step.choices[step.answer - 1]];
    const line = (state, label, text) => h("p", null, h("b", { class: state }, `${label}: `), inlineMarkup(text));
    const verdict = () => {
      if (!isWatched) return line("", "You predict", mine);
      const own = step.feedback[choice ?? 0];
      const feedback = own && h("p.feedback", null, inlineMarkup(own));
      return isRight
        ? [line("good", "✓ Right", right), feedback]
        : [line("bad", "✗ You predicted", mine), feedback, line("good", "The answer", right)];
    };
    const question =
      step.ask &&
      h(
        "div.question",
        null,
        h("p.ask", null, inlineMarkup(step.ask)),
        choice ? h("div", { role: "status" }, verdict()) : step.choices.map(option),
      );
    const forward = (label, onclick, isPrimary = true) =>
      h(
        "button",
        { key: "forward", id: "lesson-next", class: isPrimary ? "primary" : "", disabled: !isReady, onclick },
        label,
      );
    const next = isWatched
      ? forward(...this.onward())
      : choice !== undefined
        ? forward("Skip to the result", () => this.skip(), false)
        : !step.ask && forward("Watch", () => this.watch());
    return [
      h(
        "div.body",
        { key: this.key, class: isWatched ? "watched" : "" },
        h("h2", null, step.title),
        h("div.text", null, blockMarkup(step.text)),
        question,
        h("div.result-text", { role: "status" }, isWatched && blockMarkup(step.result)),
      ),
      h(
        "footer",
        null,
        index > 0 && h("button", { key: "back", onclick: () => this.open(lesson, index - 1) }, "Back"),
        isWatched && h("button", { key: "replay", disabled: !isReady, onclick: () => this.watch() }, "Replay"),
        next,
      ),
    ];
  }

  /**
   * The label and the action of the button that leads on from here.
   * @returns {[string, () => void]}
   */
  onward() {
    const { lesson, lessons, index } = this;
    if (index + 1 < partsOf(lesson).length)
      return [index + 1 < lesson.steps.length ? "Next" : "To the challenge", () => this.open(lesson, index + 1)];
    const following = lessons[lessons.indexOf(lesson) + 1];
    return following
      ? ["Next lesson", () => this.open(following, 0)]
      : ["To the playground", () => this.playground.choose()];
  }

  challengeBody() {
    const { lesson, isReady } = this;
    const { title, text, goals: texts, hint, explanation } = lesson.challenge;
    const { verdict, failures, isChecking, isSolved } = this.challenge;
    const { goals, seen = [], limitations = [] } = verdict ?? {};
    const isPassed = goals?.every(Boolean);
    const goal = (words, i) => {
      const [state, mark, label] = !goals
        ? ["", "○", "not checked"]
        : goals[i]
          ? ["good", "✓", "met"]
          : ["bad", "✗", "not met"];
      return h(
        "li",
        null,
        h("span", { class: state, role: "img", "aria-label": label }, mark),
        h("span", null, inlineMarkup(words), seen[i] && h("small.seen", null, `Seen: ${seen[i]}`)),
      );
    };
    const outcome = isSolved
      ? [h("p", null, h("b", null, "One solution")), blockMarkup(explanation)]
      : isPassed
        ? [h("p.good", null, h("b", null, "Challenge passed")), blockMarkup(explanation)]
        : goals && [
            h("p", null, h("b.bad", null, "Not yet. "), "Go on, or press Start over if it is too late."),
            limitations.map(([name, reason]) =>
              h("p.limitation", null, "The run ended in a known limitation, ", h("code", null, name), `: ${reason}`),
            ),
          ];
    const [label, onclick] = isPassed
      ? this.onward()
      : [isChecking ? "Checking…" : "Check", () => isChecking || this.check()];
    return [
      h(
        "div.body",
        { key: this.key, class: isPassed ? "watched" : "" },
        h("h2", null, `Challenge: ${title}`),
        h("div.text", null, blockMarkup(text)),
        h("ul.goals", null, texts.map(goal)),
        !isPassed && !isSolved && h("details", null, h("summary", null, "Hint"), blockMarkup(hint)),
        h("div.result-text", { role: "status" }, outcome),
      ),
      h(
        "footer",
        null,
        failures > 0 &&
          !isPassed &&
          !isChecking &&
          h("button", { key: "solve", onclick: () => this.solve() }, "Show a solution"),
        h("button.primary", { key: "forward", id: "lesson-next", disabled: !isReady, onclick }, label),
      ),
    ];
  }

  list() {
    const passed = passedLessons();
    const item = (lesson, i) => {
      const onclick = () => {
        this.page.actions.leaveDialog();
        this.open(lesson, 0);
      };
      const isWatched = lesson.steps.every((step) => this.progress.of(lesson, step).isWatched);
      const mark = (lesson.challenge ? passed.has(lesson.name) : isWatched)
        ? h("span.number.done", { role: "img", "aria-label": "passed" }, "✓")
        : h("span.number", null, i + 1);
      return h(
        "button.item",
        { type: "button", onclick },
        mark,
        h("span", null, h("b", null, lesson.title), h("small", null, lesson.summary)),
      );
    };
    const forget = () => {
      this.progress.forget();
      this.page.actions.leaveDialog();
      if (this.step) this.open(this.lesson, this.index);
    };
    this.page.actions.openList("Lessons", [
      h("div.examples", null, this.lessons.map(item)),
      h("button", { type: "button", onclick: forget }, "Forget my predictions"),
    ]);
  }

  terms() {
    const rows = this.lesson.terms.map(([term, meaning]) => [
      h("dt", null, term),
      h("dd", null, inlineMarkup(meaning)),
    ]);
    this.page.actions.openList("Terms of this lesson", h("dl.glossary", null, rows));
  }
}
