// @ts-check
// Judges the health of each service at a given time. The order of the services, their cards and the caption all use it.

import { bisectRight } from "./model.js";

/** In microseconds. "Recent" means within one to two of these steps, so that the order seldom changes with time. */
export const RECENT_STEP = 5_000_000;
/** The order of the services. One that has recently lost a replica stays ahead, or a crash loop would move it about. */
const RANKS = { down: 0, degraded: 1, slowToStart: 2, recovered: 3, other: 4 };

/**
 * A service that lacks replicas is "starting" until something goes wrong. Then it is "down" if no replica serves, and
 * otherwise "degraded". A job is never meant to serve, so it is "degraded" only if a task fails or has no node.
 * @typedef {{ service: any, name: string, tasks: any[], serving: number, desired: number, isJob: boolean,
 *   state: "down" | "degraded" | "starting" | "healthy", reason: string, rank: number }} Health
 */

export function isUnplaced({ displayState, stored }) {
  return displayState === "waiting" && Boolean(stored.error);
}

/** Return why one of a service's tasks does not run, or "" if nothing has gone wrong with any. */
function taskProblem(tasks) {
  const unplaced = tasks.find(isUnplaced);
  if (unplaced) return unplaced.stored.error;
  const failed = tasks.find(({ displayState }) => displayState === "failed");
  if (failed) return `${failed.name} failed${failed.stored.error && ` (${failed.stored.error})`}`;
  const gone = tasks.find(({ displayState, stored }) => displayState === "gone" && stored.desired === "RUNNING");
  return gone ? `${gone.name} no longer runs on ${gone.stored.node}` : "";
}

/** Return what the tasks of a service that lacks replicas are doing, if none of them has a problem. */
function taskProgress(tasks, serving) {
  if (tasks.some(({ displayState }) => ["waiting", "starting"].includes(displayState)))
    return "it waits for a new task to run";
  const running = tasks.filter(({ displayState }) => displayState === "running");
  return running.length > serving ? "a container runs, but does not serve" : "";
}

/** Return whether a service has lost a desired replica after `since`, or lost one earlier and still lacked it then. */
function hasLostReplica({ serving: { times, values }, wanted }, since, time) {
  for (let i = bisectRight(times, time) - 1; i > 0; i--) {
    const isShort = values[i] < wanted.at(times[i]);
    if (isShort && values[i] < values[i - 1]) return true;
    if (!isShort && times[i] <= since) break;
  }
  return false;
}

/** @returns {Health} */
function healthOf(service, tasks, time) {
  const mode = service.held.at(time)[1];
  const [isJob, desired, unreachable] = [mode.endsWith("job"), service.wanted.at(time), service.unreachable.at(time)];
  const serving = service.serving.at(time) - unreachable;
  const recently = (Math.floor(time / RECENT_STEP) - 1) * RECENT_STEP;
  const health = (state, rank, reason = "") => {
    return { service, name: service.name, tasks, serving, desired, isJob, state, reason, rank };
  };
  let problem = taskProblem(tasks);
  if (isJob) return problem ? health("degraded", RANKS.degraded, problem) : health("healthy", RANKS.other);
  if (mode === "global" && !desired && !serving) return health("down", RANKS.down, "no node is eligible to run it");
  if (serving >= desired)
    return health("healthy", hasLostReplica(service, recently, time) ? RANKS.recovered : RANKS.other);
  if (unreachable) problem ||= "a replica runs, but cannot be reached";
  const reason = problem || taskProgress(tasks, serving);
  const isSlow = recently > 0 && service.serving.at(recently) < service.wanted.at(recently);
  const hasGivenUp = isSlow && !reason; // its tasks have ended, and none replaces them
  if (problem || hasGivenUp || hasLostReplica(service, time, time))
    return serving ? health("degraded", RANKS.degraded, reason) : health("down", RANKS.down, reason);
  return health("starting", isSlow ? RANKS.slowToStart : RANKS.other, reason);
}

/**
 * Return the health of each service that exists, the worst first, and otherwise in the order of their creation.
 * @param {any[]} tasks the entries of `tasksByNode`
 */
export function servicesByHealth(model, time, tasks) {
  const tasksOf = new Map(model.services.map(({ name }) => [name, /** @type {any[]} */ ([])]));
  for (const entry of tasks) tasksOf.get(entry.task.service)?.push(entry);
  /** @type {Health[]} */
  const services = model.services
    .filter((service) => service.held.at(time))
    .map((service) => healthOf(service, tasksOf.get(service.name), time));
  return services.sort((a, b) => a.rank - b.rank);
}

/** @param {Health} health */
export function describeHealth({ name, state, serving, desired, reason, isJob }) {
  let summary = `is serving with ${serving} of its ${desired} desired replicas`;
  if (isJob) summary = reason ? "is a job with a problem" : "is a job";
  else if (!serving) summary = state === "healthy" ? "is scaled to zero" : `is ${state}`;
  return `${name} ${summary}${reason && `: ${reason}`}.`;
}
