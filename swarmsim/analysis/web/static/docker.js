// Formats the output of `docker node ls`, `docker service ls` and `docker service ps` at a given time of a run. `Model`
// in model.js describes the data, such as `model.listed` and `service.held`.

const MAX_ERROR_LENGTH = 30;

/** Return the error that the docker CLI would print, or "" if it would succeed. */
export function dockerError(model, time) {
  if (!queriedManager(model, time)) return model.refusals.daemon;
  return model.leader.at(time) ? "" : model.refusals.leader;
}

/** Return the first running manager in the store's order. With `mustBeMember`, it must be in the Raft configuration. */
function queriedManager(model, time, mustBeMember = false) {
  for (const { name, rows } of model.listed) {
    const [, , , , isManager, , isMember] = rows.at(time)[0] ?? [];
    const node = model.nodes.find((candidate) => candidate.name === name);
    if (isManager && (isMember || !mustBeMember) && node?.on.at(time)) return name;
  }
  return "";
}

export function nodeLs(model, time) {
  const cliError = dockerError(model, time);
  if (cliError) return cliError;
  const queried = queriedManager(model, time, true);
  const rows = [];
  for (const { name, rows: nodeObjects } of [...model.listed].sort((a, b) => compareNatural(a.name, b.name))) {
    nodeObjects.at(time).forEach(([id, hostname, state, availability, , engine, isMember], i) => {
      const isCurrent = i === 0; // the others are the host's former node objects
      let status = "";
      if (isMember) status = isCurrent ? managerStatus(model, name, time) : "Unreachable";
      const star = isCurrent && name === queried ? "*" : " ";
      rows.push([`${id} ${star}`, hostname, capitalize(state), capitalize(availability), status, engine]);
    });
  }
  return formatTable(["ID", "HOSTNAME", "STATUS", "AVAILABILITY", "MANAGER STATUS", "ENGINE VERSION"], rows);
}

export function managerStatus(model, name, time) {
  const leader = model.leader.at(time);
  if (name === leader) return "Leader";
  const node = model.nodes.find((candidate) => candidate.name === name);
  if (!node) return "Unreachable"; // a new member that has not reported its host name yet
  const listed = model.ofKind("ManagersListed", time).at(-1);
  if (listed) return model.field(listed, "peers").split(", ").includes(name) ? "Unreachable" : "Reachable";
  if (isFrozen(model, node, time - model.stall) && isFrozen(model, node, time)) return "Unreachable";
  const isListening = node.role.at(time) || node.emptyLog.at(time);
  return node.on.at(time) && isListening && !isCutOff(model, leader, name, time) ? "Reachable" : "Unreachable";
}

/** Return whether the node's engine is frozen. A freeze also ends when the frozen process dies. */
function isFrozen(model, node, time) {
  const freezes = model.faults(time).filter(({ kind, nodes }) => kind === "freeze" && nodes.includes(node.name));
  return freezes.some(({ at }) => !node.on.times.some((change) => at < change && change <= time));
}

/** Return whether the leader's connection to a member is backing off, or has been blocked long enough to break. */
function isCutOff(model, leader, member, time) {
  for (const seq of model.ofKind("ConnectionDelayed", time)) {
    const { node, peer, wait } = model.fields(seq);
    if (node === leader && peer === member && model.time(seq) + wait > time) return true;
  }
  const since = time - model.stall;
  const times = [since, ...model.blocks.times.filter((at) => at > since && at <= time)];
  return since >= 0 && times.every((at) => model.blocked(leader, member, at));
}

export function serviceLs(model, time) {
  const cliError = dockerError(model, time);
  if (cliError) return cliError;
  const existing = model.services.filter((service) => service.held.at(time));
  const rows = existing
    .sort((a, b) => compareNatural(a.name, b.name))
    .map((service) => {
      const [id, mode, , , , image, ports] = service.held.at(time);
      const replicas = formatReplicas(model, service, time);
      return [id.slice(0, 12), service.name, mode.replace("-", " "), replicas, withoutDigest(image), ports];
    });
  return formatTable(["ID", "NAME", "MODE", "REPLICAS", "IMAGE", "PORTS"], rows);
}

/** Return the REPLICAS column, such as `12/12`, or `2/2 (3/5 completed)` for a job. */
export function formatReplicas(model, service, time) {
  const [, mode, desired, completions, iteration] = service.held.at(time);
  if (mode === "replicated") return `${service.listed.at(time)}/${desired}`;
  const tasks = tasksOf(model, service.name, time);
  if (mode === "global")
    return `${service.listed.at(time)}/${tasks.filter((entry) => entry.desired === "RUNNING").length}`;
  const currentIteration = tasks.filter((entry) => entry.task.iteration === iteration);
  const done = currentIteration.filter((entry) => entry.state === "COMPLETE").length;
  const running = currentIteration.filter((entry) => entry.state === "RUNNING").length;
  const unfinished = currentIteration.filter((entry) => entry.desired === "COMPLETE" && entry.state !== "COMPLETE").length;
  const [concurrent, total] = mode === "replicated-job" ? [desired, completions] : [unfinished, done + unfinished];
  return `${running}/${concurrent} (${done}/${total} completed)`;
}

/** Return the service's stored tasks in docker's order: by name, and then newest first. */
export function tasksOf(model, service, time) {
  const tasks = [];
  for (const task of model.tasks) {
    if (task.service !== service) continue;
    const stored = model.storedTask(task, time);
    if (stored) tasks.push({ task, ...stored });
  }
  return tasks.sort(
    (a, b) =>
      compareNatural(a.name, b.name) || b.task.created - a.task.created || b.task.generation - a.task.generation,
  );
}

/** Remove the digest from an image name that has a tag, as docker does. */
function withoutDigest(image) {
  const name = image.split("@")[0];
  return name.split("/").at(-1).includes(":") ? name : image;
}

export function servicePs(model, service, time) {
  const cliError = dockerError(model, time);
  if (cliError) return cliError;
  const match = model.services.find((candidate) => candidate.name === service);
  if (!match || !match.held.at(time)) return `no such service: ${service}`;
  let previousName = "";
  const rows = tasksOf(model, service, time).map(({ task, name, state, desired, node, error, since }) => {
    const displayName = name === previousName ? ` \\_ ${name}` : name;
    previousName = name;
    const age = humanDuration(time - since).toLowerCase();
    const states = [capitalize(desired), `${capitalize(state)} ${age} ago`];
    return [task.id.slice(0, 12), displayName, withoutDigest(task.image), node, ...states, formatError(error), ""];
  });
  return formatTable(["ID", "NAME", "IMAGE", "NODE", "DESIRED STATE", "CURRENT STATE", "ERROR", "PORTS"], rows);
}

function formatError(error) {
  if (!error) return "";
  return `"${error.length <= MAX_ERROR_LENGTH ? error : `${error.slice(0, MAX_ERROR_LENGTH - 1)}…`}"`;
}

/** Align the columns. Each is at least 10 characters wide, including at least three spaces of padding. */
function formatTable(headers, rows) {
  const all = [headers, ...rows];
  const widths = headers.map((_, i) => Math.max(10, ...all.map((row) => row[i].length + 3)));
  return all.map((row) => row.map((cell, i) => cell.padEnd(widths[i])).join("").trimEnd()).join("\n");
}

function capitalize(word) {
  return word.charAt(0) + word.slice(1).toLowerCase();
}

/** Format microseconds like `HumanDuration` in github.com/docker/go-units. */
export function humanDuration(us) {
  const seconds = Math.floor(us / 1e6);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor((us + 1.8e9) / 3.6e9); // rounded to the nearest hour
  if (seconds < 1) return "Less than a second";
  if (seconds === 1) return "1 second";
  if (seconds < 60) return `${seconds} seconds`;
  if (minutes === 1) return "About a minute";
  if (minutes < 60) return `${minutes} minutes`;
  if (hours === 1) return "About an hour";
  if (hours < 48) return `${hours} hours`;
  if (hours < 24 * 14) return `${Math.floor(hours / 24)} days`;
  if (hours < 24 * 60) return `${Math.floor(hours / 168)} weeks`;
  if (hours < 24 * 730) return `${Math.floor(hours / 720)} months`;
  return `${Math.floor(us / 3.6e9 / 8760)} years`;
}

/** Compare strings so that `web.2` sorts before `web.10`. */
export function compareNatural(a, b) {
  const x = a.match(/\d+|\D+/g) ?? [];
  const y = b.match(/\d+|\D+/g) ?? [];
  for (let i = 0; i < Math.min(x.length, y.length); i++) {
    const areNumbers = /^\d/.test(x[i]) && /^\d/.test(y[i]);
    if (areNumbers && Number(x[i]) !== Number(y[i])) return Number(x[i]) - Number(y[i]);
    if (!areNumbers && x[i] !== y[i]) return x[i] < y[i] ? -1 : 1;
  }
  return x.length - y.length;
}
