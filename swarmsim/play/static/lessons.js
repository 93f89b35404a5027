// @ts-check
// The lessons: a panel beside the picture that plays a story step by step, and ends with a challenge.

import { find, h, inlineMarkup, patch, prefersReducedMotion } from "../../web/static/dom.js";
import { openLive } from "../../web/static/live.js";
import { Playground } from "./playground.js";

const PASSED_KEY = "swarmsim-passed-lessons";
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

function paragraphs(text) {
  return text.split(/\n\s*\n/).map((paragraph) => h("p", null, inlineMarkup(paragraph)));
}

/** The names of the lessons whose challenge was passed in this browser; `add` is one more. */
function passedLessons(add = "") {
  try {
    const names = new Set(JSON.parse(localStorage.getItem(PASSED_KEY) ?? "[]"));
    if (add) localStorage.setItem(PASSED_KEY, JSON.stringify([...names.add(add)]));
    return names;
  } catch {
    return new Set(); // storage is disabled
  }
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
    /** The choice made in each step that was watched, by lesson and step; 0 where there is no question. */
    this.predictions = new Map();
    /** The steps that were watched to their end. */
    this.watched = new Set();
    this.challenge = { goals: /** @type {boolean[] | null} */ (null), failures: 0, isChecking: false, isSolved: false };
    this.visits = 0;
    this.playground = new Playground(page, () => this.leave());
    this.menu = find("top").insertBefore(document.createElement("nav"), find("top").querySelector(".tools"));
    this.menu.id = "classroom";
    page.addEventListener("time", () => this.keepToStep());
    page.addEventListener("action", (event) => this.acted(/** @type {CustomEvent} */ (event).detail));
  }

  get step() {
    return this.lesson?.steps[this.index];
  }

  get key() {
    return `${this.lesson.name} ${this.index}`;
  }

  // ---- moving between steps ----

  async followAddress() {
    const asked = new URLSearchParams(window.location.hash.slice(1));
    const name = asked.get("lesson") ?? this.page.setup.place?.lesson;
    if (asked.has("scenario") || asked.has("play") || !name) {
      if (!this.lesson) this.leave();
      return this.playground.follow(asked);
    }
    const lesson = this.lessons.find((one) => one.name === name);
    const step = asked.get("step") === "challenge" ? Infinity : Math.floor(Number(asked.get("step"))) || 1;
    if (lesson) return this.open(lesson, Math.max(0, Math.min(step - 1, lesson.steps.length)), true);
    await this.open(this.lessons[0], 0);
    this.page.notify(
      `This link names the lesson “${name.slice(0, 60)}”, which does not exist here. This is the first lesson.`,
      true,
    );
  }

  /** With `resumes`, a simulation that is already at this place is kept, such as a challenge after a reload. */
  async open(lesson, index, resumes = false) {
    const { page } = this;
    const visit = ++this.visits;
    const step = lesson.steps[index];
    const { start, view } = step ?? lesson.challenge;
    const { place } = page.setup;
    const isThere =
      place?.lesson === lesson.name && place.scene === (step?.scene ?? CHALLENGE_SCENE) && page.model.end >= start;
    this.isReady = false;
    this.lesson = lesson;
    this.index = index;
    this.challenge = { goals: null, failures: 0, isChecking: false, isSolved: false };
    page.stop();
    page.notify("");
    page.allow([]);
    page.hideFuture(true);
    window.history.replaceState(
      null,
      "",
      `#${new URLSearchParams({ lesson: lesson.name, step: step ? index + 1 : "challenge" })}`,
    );
    this.render();
    if (window.scrollY > 0) page.panel.scrollIntoView({ block: "nearest" });
    if (!(isThere && (step || resumes))) {
      const answer = await page.request({ op: "lesson", name: lesson.name, step: index });
      if (visit !== this.visits) return;
      if (!answer.ok) return page.notify(answer.error, true);
    }
    page.actions.resumes = false;
    page.dismiss();
    page.setView(view);
    page.go(step ? start : page.model.end);
    page.setSpeed(step ? (step.until - start) / 1e6 / step.seconds : page.setup.pace.speed);
    const length = step && lesson.steps.findLast((one) => one.scene === step.scene).until * 1.05;
    page.lanes.show(0, Math.min(length || Infinity, page.setup.pace.window));
    if (step?.select) page.select({ kind: "node", name: step.select });
    if (!step) page.allow([...lesson.challenge.allow, "reset", "undo"]);
    this.isReady = true;
    this.render();
  }

  /** The playground takes over. */
  leave() {
    this.visits++;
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
    const isOpen = step.ask && !this.predictions.has(this.key);
    const limit = isOpen ? step.start : step.until;
    if (page.time > limit) {
      page.go(limit);
      page.stop();
      if (isOpen) page.notify("Make a prediction first. Then the simulation goes on.");
    } else if (page.time === step.until && !this.watched.has(this.key)) {
      this.watched.add(this.key);
      this.render();
      this.reveal();
    }
  }

  async watch(choice = 0) {
    const { page, step, visits } = this;
    if (!this.predictions.has(this.key)) this.predictions.set(this.key, choice);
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
    if (!this.lesson || this.step) return;
    this.challenge.goals = null;
    if (op === "reset") this.challenge.isSolved = false;
    this.render();
  }

  /** The simulator lets the last action take effect and judges the run. The picture catches up before the verdict appears. */
  async check() {
    const { page, challenge, visits } = this;
    page.stop();
    page.notify("");
    challenge.goals = null;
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
      challenge.goals = answer.goals;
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
    patch(page.panel, lesson && [this.progress(), this.step ? this.stepBody() : this.challengeBody()]);
  }

  progress() {
    const { lesson } = this;
    const dot = ({ title }, i) => {
      const isChallenge = i === lesson.steps.length;
      const label = isChallenge ? `Challenge: ${title}` : `Step ${i + 1}: ${title}`;
      const done = isChallenge ? passedLessons().has(lesson.name) : this.watched.has(`${lesson.name} ${i}`);
      const attributes = {
        class: done ? "done" : "",
        title: label,
        "aria-label": label,
        "aria-current": i === this.index && "step",
      };
      return h("button", { ...attributes, onclick: () => this.open(lesson, i) }, isChallenge ? "★" : i + 1);
    };
    return h(
      "nav.steps",
      { "aria-label": "Steps" },
      [...lesson.steps, lesson.challenge].map(dot),
      lesson.terms.length > 0 && h("button.terms", { onclick: () => this.terms() }, "Terms"),
    );
  }

  stepBody() {
    const { lesson, step, index, isReady } = this;
    const choice = this.predictions.get(this.key);
    const isWatched = this.watched.has(this.key);
    const option = (text, i) =>
      h("button.choice", { disabled: !isReady, onclick: () => this.watch(i + 1) }, inlineMarkup(text));
    const isRight = choice === step.answer;
    const [mine, right] = [step.choices[choice - 1], step.choices[step.answer - 1]];
    const line = (state, label, text) => h("p", null, h("b", { class: state }, `${label}: `), inlineMarkup(text));
    const verdict = () => {
      if (!isWatched) return line("", "You predict", mine);
      return isRight
        ? line("good", "✓ Right", right)
        : [line("bad", "✗ You predicted", mine), line("good", "The answer", right)];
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
      ? forward(index + 1 < lesson.steps.length ? "Next" : "To the challenge", () => this.open(lesson, index + 1))
      : choice !== undefined
        ? forward("Skip to the result", () => this.skip(), false)
        : !step.ask && forward("Watch", () => this.watch());
    return [
      h(
        "div.body",
        { key: this.key },
        h("h2", null, step.title),
        h("div.text", null, paragraphs(step.text)),
        question,
        h("div.result-text", { role: "status" }, isWatched && paragraphs(step.result)),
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

  challengeBody() {
    const { lesson, lessons, isReady } = this;
    const { title, text, goals: texts, hint, explanation } = lesson.challenge;
    const { goals, failures, isChecking, isSolved } = this.challenge;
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
        h("span", null, inlineMarkup(words)),
      );
    };
    const outcome = isSolved
      ? [h("p", null, h("b", null, "One solution")), paragraphs(explanation)]
      : isPassed
        ? [h("p.good", null, h("b", null, "Challenge passed")), paragraphs(explanation)]
        : goals && h("p", null, h("b.bad", null, "Not yet. "), "You can go on from here, or press Start over.");
    const following = lessons[lessons.indexOf(lesson) + 1];
    const onward = following
      ? ["Next lesson", () => this.open(following, 0)]
      : ["To the playground", () => this.playground.choose()];
    const [label, onclick] = isPassed ? onward : [isChecking ? "Checking…" : "Check", () => isChecking || this.check()];
    return [
      h(
        "div.body",
        { key: this.key },
        h("h2", null, `Challenge: ${title}`),
        h("div.text", null, paragraphs(text)),
        h("ul.goals", null, texts.map(goal)),
        !isPassed && !isSolved && h("details", null, h("summary", null, "Hint"), paragraphs(hint)),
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
      const mark = passed.has(lesson.name)
        ? h("span.number.done", { role: "img", "aria-label": "passed" }, "✓")
        : h("span.number", null, i + 1);
      return h(
        "button.item",
        { type: "button", onclick },
        mark,
        h("span", null, h("b", null, lesson.title), h("small", null, lesson.summary)),
      );
    };
    this.page.actions.openList("Lessons", this.lessons.map(item));
  }

  terms() {
    const rows = this.lesson.terms.map(([term, meaning]) => [
      h("dt", null, term),
      h("dd", null, inlineMarkup(meaning)),
    ]);
    this.page.actions.openList("Terms of this lesson", h("dl.glossary", null, rows));
  }
}
