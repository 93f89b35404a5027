// @ts-check
// Saves a student's answers in localStorage.

import { readStorage, writeStorage } from "./storage.js";

const [PASSED_KEY, STEPS_KEY] = ["swarmsim-passed-lessons", "swarmsim-watched-steps"];

/** Return the names of the lessons whose challenge was passed in this browser. First add `newlyPassed`, if given. */
export function passedLessons(newlyPassed = "") {
  const saved = readStorage("localStorage", PASSED_KEY);
  const names = new Set(Array.isArray(saved) ? saved : []);
  if (newlyPassed) writeStorage("localStorage", PASSED_KEY, [...names.add(newlyPassed)]);
  return names;
}

function stepStorageKey(lesson, step) {
  return `${lesson.name} ${step.number} ${step.title}`;
}

/** A student's progress in each step. Steps and choices are keyed by text, so edited lessons do not get old answers. */
export class StepProgress {
  constructor() {
    this.steps = { ...readStorage("localStorage", STEPS_KEY) };
  }

  /** Return a step's progress. `choice` starts at 1; it is 0 without a question, and undefined if not started. */
  get(lesson, step) {
    const { text, isWatched } = this.steps[stepStorageKey(lesson, step)] ?? {};
    let choice;
    if (step.ask) choice = step.choices.indexOf(text) + 1 || undefined;
    else if (text === "") choice = 0;
    return { choice, isWatched: Boolean(isWatched) && (choice !== undefined || !step.ask) };
  }

  set(lesson, step, choice, isWatched) {
    const update = { [stepStorageKey(lesson, step)]: { text: step.choices[choice - 1] ?? "", isWatched } };
    // Merge with the stored steps, because another tab may have added some.
    this.steps = { ...this.steps, ...readStorage("localStorage", STEPS_KEY), ...update };
    writeStorage("localStorage", STEPS_KEY, this.steps);
  }

  clear() {
    this.steps = {};
    writeStorage("localStorage", STEPS_KEY, this.steps);
  }
}
