// @ts-check
// The lesson panel next to the picture. A lesson plays a scenario in steps, may ask the student to predict each result,
// and may end with a challenge. An `address` is a URL hash. Consecutive steps may share a "scene", one simulated run.

import { blockMarkup, find, h, inlineMarkup, patch, prefersReducedMotion } from "../../../analysis/web/static/dom.js";
import { openLive } from "../../../analysis/web/static/live.js";
import { Playground, isPlaygroundUrl } from "./playground.js";
import { LessonProgress, ProgressStore } from "./progress.js";
import { forgetChallengeRuns, resumeRun, saveRun, showAddress } from "./runs.js";

/** The value of `setup.place.scene` during a lesson's challenge. */
const CHALLENGE_SCENE = -1;

/**
 * Open the page at the lesson or scenario that the URL specifies.
 * @param {any[]} lessons
 * @param {import("../../../analysis/web/static/live.js").Transport} transport
 * @param {any[]} links additional items for the page's header
 * @param {typeof import("./progress.js").askServer | null} ask reaches the server that keeps the progress, if any
 */
export async function openClassroom(lessons, transport, links = [], ask = null) {
  const page = await openLive(transport);
  if (!page.position) return null; // the page shows the error
  const store = new ProgressStore(ask, (problem) => page.notify(problem, true));
  const warning = await store.load();
  const classroom = new Classroom(page, lessons, links, new LessonProgress(store));
  window.addEventListener("hashchange", () => classroom.openFromUrl());
  classroom.openFromUrl().then(() => warning && page.notify(warning, true));
  return classroom;
}

/** Return the steps of a lesson, followed by its challenge if it has one. */
function partsOf(lesson) {
  return lesson.challenge ? [...lesson.steps, lesson.challenge] : lesson.steps;
}

/** Return the initial state of a challenge. `verdict` holds the latest check's result until the student acts again. */
function newAttempt() {
  return { verdict: /** @type {any} */ (null), failures: 0, isChecking: false };
}

/** Return a text that identifies the actions in a run's journal, or "" if it has none. */
function actionsKey({ done, lifted }) {
  return [...done, ...lifted].map((action) => JSON.stringify(action)).join();
}

class Classroom {
  /** @param {import("../../../analysis/web/static/live.js").LivePage} page */
  constructor(page, lessons, links, progress) {
    this.page = page;
    this.lessons = lessons;
    this.links = links;
    /** @type {any} null in the playground */
    this.lesson = null;
    this.index = 0;
    /** True once the simulation has caught up with the step that the panel shows. */
    this.isReady = false;
    this.progress = progress;
    this.challenge = newAttempt();
    /** The address under which the challenge's actions are saved, or "" outside a challenge. */
    this.savedAs = "";
    /** True if a link has opened the page. Reloading it, or opening the bare address, saves no progress. */
    this.isLinked = Boolean(location.hash) && performance.getEntriesByType("navigation")[0]?.toJSON().type !== "reload";
    this.navigationCount = 0; // lets async code detect that the student has moved on
    this.finishedNavigation = 0; // the `navigationCount` at which a step last reached its end
    this.playground = new Playground(page, () => this.enterPlayground());
    this.menu = find("top").insertBefore(document.createElement("nav"), find("top").querySelector(".tools"));
    this.menu.id = "classroom";
    // A refusal in a story is planned, and the step's result explains it.
    const reportRejection = page.actions.reportRejection.bind(page.actions);
    page.actions.reportRejection = (act) => this.step || reportRejection(act);
    page.addEventListener("time", () => this.clampCursor());
    page.addEventListener("action", () => this.onAction());
    page.addEventListener("stop", () => this.saveProgress());
    window.addEventListener("pagehide", () => this.saveProgress());
  }

  get step() {
    return this.lesson?.steps[this.index];
  }

  get key() {
    return `${this.lesson.name} ${this.index}`;
  }

  /** The student's choice in this step, and whether the step was watched to the end. */
  get state() {
    return this.progress.get(this.lesson, this.step);
  }

  /** Whether any action of “Show a solution” is in the run. */
  get showsSolution() {
    return this.isReady && "has_solution" in this.page.journal;
  }

  /** Save the current run's actions, unless they come from “Show a solution”. */
  saveProgress() {
    const { savedAs, lesson, page } = this;
    if (savedAs && page.setup.place?.lesson === lesson.name && !this.showsSolution) saveRun(page, savedAs);
  }

  savePlace() {
    if (this.lesson) this.progress.setPlace(this.lesson.name, String(this.step?.number ?? "challenge"));
  }

  // ---- moving between steps ----

  async openFromUrl() {
    const params = new URLSearchParams(window.location.hash.slice(1));
    const place = this.lessons.some(({ name }) => name === this.progress.place?.lesson) ? this.progress.place : null;
    const name = params.get("lesson") ?? (this.page.setup.place && (place ?? this.page.setup.place).lesson);
    if (!params.has("step") && place && name === place.lesson) params.set("step", place.step);
    if (isPlaygroundUrl(params) || !name) {
      this.saveProgress();
      this.savedAs = "";
      if (!this.lesson) this.enterPlayground();
      return this.playground.openFromUrl(params);
    }
    const lesson = this.lessons.find((candidate) => candidate.name === name);
    // The challenge is the last part of a lesson, so Infinity selects it once the index is clamped.
    const step = params.get("step") === "challenge" ? Infinity : Math.floor(Number(params.get("step"))) || 0;
    const index = lesson && Math.max(0, Math.min(step - lesson.steps[0].number, partsOf(lesson).length - 1));
    this.page.actions.leaveDialog();
    if (lesson) return this.open(lesson, index, true);
    await this.open(this.lessons[0], 0, true);
    this.page.notify(
      `This link names the lesson “${name.slice(0, 60)}”, which does not exist here. This is the first lesson.`,
      true,
    );
  }

  /** Open a step, or resume the challenge with this tab's saved actions. With `fromUrl`, add no history entry. */
  async open(lesson, index, fromUrl = false) {
    const { page } = this;
    const navigation = ++this.navigationCount;
    const step = lesson.steps[index];
    const { start, until = Infinity, view, hide, highlight = [] } = step ?? lesson.challenge;
    const { place } = page.setup;
    const isLoaded =
      place?.lesson === lesson.name && place.scene === (step?.scene ?? CHALLENGE_SCENE) && page.model.end >= start;
    const address = `#${new URLSearchParams({ lesson: lesson.name, step: step?.number ?? "challenge" })}`;
    this.saveProgress();
    this.playground.leave();
    this.savedAs = "";
    this.isReady = false;
    this.lesson = lesson;
    this.index = index;
    this.challenge = newAttempt();
    page.stop();
    page.notify("");
    page.allow([]);
    page.hideFuture(true);
    page.setFocus({ hide, highlight, start, until });
    showAddress(address, fromUrl);
    if (navigation > 1 || this.isLinked) this.savePlace();
    this.render();
    if (window.scrollY > 0) window.scrollTo(0, 0);
    if (!step || !isLoaded) {
      const response = await page.request({ op: "lesson", name: lesson.name, step: index });
      if (navigation !== this.navigationCount) return;
      if (!response.ok) return page.notify(response.error, true);
    }
    if (!step) await resumeRun(page, address);
    if (navigation !== this.navigationCount) return;
    page.actions.resumeOnClose = false;
    page.dismiss();
    page.setView(view);
    page.go(step ? start : page.model.end);
    page.watchedUntil = page.time;
    page.setSpeed(step ? (step.until - start) / 1e6 / step.seconds : page.setup.pace.speed);
    const length = step && lesson.steps.findLast((other) => other.scene === step.scene).until * 1.05;
    page.lanes.show(0, Math.min(length || Infinity, page.setup.pace.window));
    if (step?.select) page.select({ kind: "node", name: step.select });
    if (!step) page.allow([...lesson.challenge.allow, "reset", "undo"]);
    this.savedAs = step ? "" : address;
    if (!step && this.progress.hasPassedWith(lesson, actionsKey(page.journal)))
      this.challenge.verdict = { goals: lesson.challenge.goals.map(() => true) };
    if (step && this.state.isWatched) await this.skip(navigation);
    if (navigation !== this.navigationCount) return;
    this.isReady = true;
    this.render();
  }

  enterPlayground() {
    this.navigationCount++;
    this.savedAs = "";
    this.page.setFocus();
    this.lesson = null;
    this.page.allow(null);
    this.page.hideFuture(false);
    this.render();
  }

  // ---- playing a step ----

  /** Hold the cursor at the start of a step until the student makes a prediction, and stop it at the step's end. */
  clampCursor() {
    const { page, step } = this;
    if (!step || !this.isReady) return;
    const needsPrediction = step.ask && this.state.choice === undefined;
    const limit = needsPrediction ? step.start : step.until;
    if (page.time > limit) {
      page.go(limit);
      page.stop();
      if (needsPrediction) page.notify("Make a prediction first. Then the simulation goes on.");
    } else if (page.time === step.until && !this.state.isWatched) this.showResult();
  }

  /** Show a step's result as soon as the picture has all of its marks. */
  async showResult() {
    const { navigationCount } = this;
    if (this.finishedNavigation === navigationCount) return;
    this.finishedNavigation = navigationCount;
    await this.page.completePicture();
    if (navigationCount !== this.navigationCount) return;
    this.progress.set(this.lesson, this.step, this.state.choice ?? 0, true);
    this.render();
    this.scrollToResult();
  }

  async watch(choice = 0) {
    const { page, step, navigationCount } = this;
    if (this.state.choice === undefined) this.progress.set(this.lesson, step, choice, false);
    this.savePlace();
    page.notify("");
    page.stop();
    page.go(step.start);
    this.render();
    if (!this.page.panel.contains(document.activeElement)) find("lesson-next")?.focus({ preventScroll: true });
    this.scrollToPicture();
    if (!prefersReducedMotion()) return page.playUntil(step.until);
    await this.skip(navigationCount);
  }

  /** Jump to the end of the step. */
  async skip(navigation = this.navigationCount) {
    const { page, step } = this;
    page.stop();
    while (page.model.end < step.until && navigation === this.navigationCount) {
      const { ok, stopped } = await page.request({ op: "advance", to: step.until });
      if (!ok || stopped) return;
    }
    await page.completePicture();
    if (navigation === this.navigationCount) page.go(step.until);
  }

  /** Scroll to the picture. On a phone, the picture and the panel do not fit on the screen together. */
  scrollToPicture() {
    find("stage").scrollIntoView({ block: "nearest" });
  }

  /** On a phone, the result is directly below the picture, and the two share the screen. */
  scrollToResult() {
    if (this.page.picture.narrow) find("stage").scrollIntoView({ block: "start" });
    this.page.panel.querySelector(".result-text")?.scrollIntoView({ block: "nearest" });
  }

  // ---- the challenge ----

  onAction() {
    const hadVerdict = this.challenge.verdict;
    this.challenge.verdict = null;
    this.saveProgress();
    this.savePlace();
    this.render();
    if (hadVerdict) this.scrollToPicture(); // on a phone, the panel has moved above it
  }

  /** Have the simulator apply the last action and judge the run. Play up to that time, then show the verdict. */
  async check() {
    const { page, challenge, navigationCount } = this;
    page.stop();
    page.notify("");
    challenge.verdict = null;
    challenge.isChecking = true;
    this.render();
    const response = await page.request({ op: "check" });
    await page.completePicture();
    if (navigationCount !== this.navigationCount) return;
    const { speed, revision } = page;
    if (response.ok && !prefersReducedMotion()) {
      const maxPlaySeconds = this.showsSolution ? 10 : 3;
      page.following = page.time >= response.now; // the cursor is now in the past, and an action happens there
      page.setSpeed(Math.max(speed, (response.now - page.time) / 1e6 / maxPlaySeconds));
      await page.playUntil(response.now);
      if (navigationCount !== this.navigationCount) return;
      page.setSpeed(speed);
    } else if (response.ok) page.go(response.now);
    else page.notify(response.error, true);
    challenge.isChecking = false;
    if (response.ok && revision === page.revision) {
      challenge.verdict = response;
      if (!response.passed) challenge.failures++;
      else if (!this.showsSolution) this.progress.pass(this.lesson, actionsKey(page.journal));
    }
    this.render();
    this.scrollToResult();
  }

  async showSolution() {
    const { page, lesson, navigationCount } = this;
    page.stop();
    const { ok, error } = await page.request({ op: "solve" });
    if (navigationCount !== this.navigationCount) return;
    if (!ok) return page.notify(error, true);
    page.go(lesson.challenge.start);
    this.scrollToPicture();
    await this.check();
  }

  // ---- rendering ----

  render() {
    const { lesson, page } = this;
    const button = (label, onclick) => h("button", { key: label, onclick }, label);
    patch(this.menu, [
      button("Lessons", () => this.openLessonList()),
      lesson && button("Playground", () => this.playground.opening.open()),
      this.links,
    ]);
    this.playground.showButtons(!lesson);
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
      const done = isChallenge ? this.progress.hasPassed(lesson) : this.progress.get(lesson, part).isWatched;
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
      lesson.terms.length > 0 && h("button.terms", { onclick: () => this.openTerms() }, "Terms"),
    );
  }

  stepBody() {
    const { lesson, step, index, isReady } = this;
    const { choice, isWatched } = this.state;
    const option = (text, i) =>
      h("button.choice", { disabled: !isReady, onclick: () => this.watch(i + 1) }, inlineMarkup(text));
    const isCorrect = choice === step.answer;
    const [predicted, correct] = [step.choices[(choice ?? 0) - 1], step.choices[step.answer - 1]];
    const line = (state, label, text) => h("p", null, h("b", { class: state }, `${label}: `), inlineMarkup(text));
    const verdict = () => {
      if (!isWatched) return line("", "You predict", predicted);
      const feedbackText = step.feedback[choice ?? 0];
      const feedback = feedbackText && h("p.feedback", null, inlineMarkup(feedbackText));
      return isCorrect
        ? [line("good", "✓ Right", correct), feedback]
        : [line("bad", "✗ You predicted", predicted), feedback, line("good", "The answer", correct)];
    };
    const question =
      step.ask &&
      h(
        "div.question",
        null,
        h("p.ask", null, inlineMarkup(step.ask)),
        choice ? h("div", { role: "status" }, verdict()) : step.choices.map(option),
      );
    const forward = (label, onclick, style = "primary") =>
      h("button", { key: "forward", id: "lesson-next", class: style, disabled: !isReady, onclick }, label);
    const command = ({ node, run }, i) => [h("b", null, `${node}$ ${run}\n`), `${lesson.outputs[step.number][i]}\n`];
    const terminal = step.commands.length > 0 && h("pre.terminal", null, step.commands.map(command));
    let next;
    if (isWatched) next = forward(...this.nextButton());
    else if (choice !== undefined) next = forward("Skip to the result", () => this.skip(), "");
    else if (!step.ask) next = forward("Watch", () => this.watch());
    return [
      h(
        "div.body",
        { key: this.key, class: isWatched ? "watched" : "" },
        h("h2", null, step.title),
        h("div.text", null, blockMarkup(step.text)),
        question,
        h("div.result-text", { role: "status" }, isWatched && isReady && [terminal, blockMarkup(step.result)]),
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
   * Return the label and the handler of the button that continues from the current step.
   * @returns {[string, () => void]}
   */
  nextButton() {
    const { lesson, lessons, index } = this;
    if (index + 1 < partsOf(lesson).length)
      return [index + 1 < lesson.steps.length ? "Next" : "To the challenge", () => this.open(lesson, index + 1)];
    const nextLesson = lessons[lessons.indexOf(lesson) + 1];
    return nextLesson
      ? ["Next lesson", () => this.open(nextLesson, 0)]
      : ["To the playground", () => this.playground.opening.open()];
  }

  challengeBody() {
    const { lesson, isReady, showsSolution } = this;
    const { title, text, goals: texts, hint, explanation } = lesson.challenge;
    const { verdict, failures, isChecking } = this.challenge;
    const { goals, seen = [], limitations = [], is_lost: isLost } = verdict ?? {};
    const isPassed = goals?.every(Boolean);
    const goal = (description, i) => {
      const result = goals?.[i] ? ["good", "✓", "met"] : ["bad", "✗", "not met"];
      const [state, mark, label] = goals ? result : ["", "○", "not checked"];
      return h(
        "li",
        null,
        h("span", { class: state, role: "img", "aria-label": label }, mark),
        h("span", null, inlineMarkup(description), seen[i] && h("small.seen", null, inlineMarkup(`Seen: ${seen[i]}.`))),
      );
    };
    const limitation = ([, reason]) => h("p.limitation", null, inlineMarkup(`As in a real swarm, ${reason}.`));
    const advice = isLost
      ? "This run can no longer meet all goals, so press Start over."
      : "Go on, or press Start over if it is too late.";
    const notYet = h("p", null, h("b.bad", null, "Not yet. "), advice);
    const howToPass = "To pass the lesson, press Start over and take the actions yourself.";
    let outcome = [];
    if (showsSolution) outcome = [h("p", null, h("b", null, "One solution. "), howToPass), blockMarkup(explanation)];
    else if (isPassed) outcome = [h("p.good", null, h("b", null, "Challenge passed")), blockMarkup(explanation)];
    else if (goals) outcome = [notYet, limitations.map(limitation)];
    const offersSolution = failures > 0 && !isPassed && !isChecking;
    const [label, onclick] = isPassed
      ? this.nextButton()
      : [isChecking ? "Checking…" : "Check", () => isChecking || this.check()];
    return [
      h(
        "div.body",
        { key: this.key, class: isPassed ? "watched" : "" },
        h("h2", null, `Challenge: ${title}`),
        h("div.text", null, blockMarkup(text)),
        h("ul.goals", null, texts.map(goal)),
        !isPassed && !showsSolution && h("details", null, h("summary", null, "Hint"), blockMarkup(hint)),
        h("div.result-text", { role: "status" }, outcome),
      ),
      h(
        "footer",
        null,
        offersSolution && h("button", { key: "solve", onclick: () => this.showSolution() }, "Show a solution"),
        h("button.primary", { key: "forward", id: "lesson-next", disabled: !isReady, onclick }, label),
      ),
    ];
  }

  openLessonList() {
    const item = (lesson, i) => {
      const onclick = () => {
        this.page.actions.leaveDialog();
        this.open(lesson, 0);
      };
      const isWatched = lesson.steps.every((step) => this.progress.get(lesson, step).isWatched);
      const mark = (lesson.challenge ? this.progress.hasPassed(lesson) : isWatched)
        ? h("span.number.done", { role: "img", "aria-label": "passed" }, "✓")
        : h("span.number", null, i + 1);
      return h(
        "button.item",
        { type: "button", onclick },
        mark,
        h("span", null, h("b", null, lesson.title), h("small", null, lesson.summary)),
      );
    };
    this.page.actions.openList("Lessons", [
      h("div.examples", null, this.lessons.map(item)),
      h("button", { type: "button", onclick: () => this.askToStartAfresh() }, "Start afresh…"),
    ]);
  }

  askToStartAfresh() {
    const text = "This erases your predictions, passed lessons and lab verdicts. Your code in the labs is kept.";
    this.page.actions.openDialog("Start afresh?", h("p", null, text), "Erase my progress", async () => {
      await this.progress.clear();
      this.savedAs = "";
      forgetChallengeRuns();
      this.page.actions.leaveDialog();
      if (this.lesson) this.open(this.lessons[0], 0);
      return { ok: true };
    });
  }

  openTerms() {
    const { terms } = this.lesson;
    const rows = terms.map(([term, meaning]) => [h("dt", null, term), h("dd", null, inlineMarkup(meaning))]);
    this.page.actions.openList("Terms of this lesson", h("dl.glossary", null, rows));
  }
}
