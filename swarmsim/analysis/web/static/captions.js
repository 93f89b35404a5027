// @ts-check
// Builds the captions below the picture: the latest events of a view, in the plain language that the lessons use. An
// "act" is a timeline entry, which is a fault or a command.

import { h } from "./dom.js";
import { bisectRight, formatTime, fillTemplate } from "./model.js";
import { FAILED_STATES } from "./state.js";

const MAX_CAPTIONS = 2;
const MAX_CAPTION_SEARCH = 500; // the number of recent events to search
const PLAIN_VERBS = {
  campaign: "time out",
  set_timer: "set the timer of",
  init_swarm: "create a swarm on",
  change_members: "change members through",
  join_token: "get the join token for a",
};
/** The kinds of event that get a caption in each view. */
const CAPTIONED_EVENTS = {
  raft: /^(Became(Candidate|Leader)|SteppedDown|Vote|SnapshotInstalled|ReadAnswered|HostStarted)/,
  cluster:
    /^(BecameLeader|SteppedDown|HeartbeatExpired|RestartScheduled|Container(Started|Exited)|RoleTaken|HostStarted)$/,
  pipeline: /^(ServiceChanged|TaskChanged|TaskNot|AssignmentsSent|ImagePulled|ContainerStarted)/,
  gossip: /^(Peer|HeartbeatExpired|ContainerStarted|HostStarted)/,
};
const CAPTION_TEMPLATES = {
  BecameCandidate: "{node} becomes a candidate[ in term {term}] and asks for votes",
  BecameLeader: "{node} has a majority and becomes the leader[ of term {term}]",
  VoteGranted: "{node} votes for {candidate}",
  ReadAnswered: "{node} answers the read with its data as of index {index}",
  SteppedDown: "{node} steps down as the leader",
  RestartScheduled: "the leader creates a new task to replace {name}",
};

/** Return the menu label for a scenario's keyword, such as "time out" for `campaign`. */
export function plainVerb(verb) {
  return (PLAIN_VERBS[verb] ?? verb).replace(/ (of|on|through|for a)$/, "").replaceAll("_", " ");
}

/** Describe a fault or command in plain language instead of scenario keywords. */
export function plainAct({ text }) {
  return text
    .replace(/^\w+/, (verb) => PLAIN_VERBS[verb] ?? verb.replaceAll("_", " "))
    .replace("x-sim", "with other simulated behaviour");
}

/** Return whether a `TaskChanged` event is the one in which its task failed while it was still wanted. */
function isFirstFailure(model, seq) {
  const hasFailed = (change) => change > 0 && FAILED_STATES.includes(model.field(change, "now"));
  const isWanted = !/SHUTDOWN|REMOVE/.test(model.field(seq, "desired"));
  return isWanted && hasFailed(seq) && model.taskOf(seq)?.changes.find(hasFailed) === seq;
}

/** @param {import("./picture.js").Scene} scene */
function eventCaptions({ model, time, hides }, view) {
  const captions = [];
  const last = model.lastSeq(time);
  for (let seq = last; seq > Math.max(0, last - MAX_CAPTION_SEARCH) && captions.length < MAX_CAPTIONS; seq--) {
    const kind = model.kindOf(seq);
    if (view === "cluster" && kind === "TaskChanged" && isFirstFailure(model, seq)) {
      const error = model.field(seq, "error").replace(/^(.{15,}?): .*/s, "$1"); // the side panel has the rest
      const text = fillTemplate("{name} fails[ on {node}][: {error}]", { ...model.fields(seq), error });
      captions.unshift({ at: model.time(seq), text });
    }
    if (!CAPTIONED_EVENTS[view].test(kind) || !model.time(seq)) continue; // events at time 0 only set up the run
    if (kind === "ContainerExited" && !model.byName.get(model.host(seq))?.on.at(model.time(seq))) continue;
    /** @type {Record<string, any>} */
    const fields = { ...model.fields(seq), ...(hides("terms") ? { term: "" } : {}) };
    const text = CAPTION_TEMPLATES[kind]
      ? fillTemplate(CAPTION_TEMPLATES[kind], fields)
      : model.describe(seq).replace(/@sha256:\w+/g, "");
    const isOwnVote = fields.node && fields.candidate === fields.node;
    // When several tasks are replaced at once, leave room for the reason.
    const isRepeated = kind === "RestartScheduled" && captions[0]?.kind === kind;
    if (!isOwnVote && !isRepeated) captions.unshift({ at: model.time(seq), text, kind });
  }
  return captions;
}

/** @param {import("./picture.js").Scene} scene */
function actCaptions({ model, time }) {
  return model.acts.flatMap((act) => {
    if (act.at > time || act.kind === "set_timer") return [];
    let request = act.kind === "read" ? "asks to read from" : "";
    if (act.kind === "propose") request = `proposes ${model.field(act.seq, "detail") || "an entry"} to`;
    const text = request ? `a client ${request} ${act.nodes.join(", ")}` : plainAct(act);
    const hasEnded = (act.until ?? Infinity) <= time;
    const endText = act.error ? `refused: ${text}` : act.peers && `repaired: ${text}`;
    return [{ at: act.at, text }, ...(hasEnded && endText ? [{ at: act.until, text: endText }] : [])];
  });
}

/** @param {import("./picture.js").Scene} scene */
function logCaptions({ model, recording, time }) {
  const latest = ({ times, values }, describe) => {
    const last = bisectRight(times, time) - 1;
    const text = model.raft && values[last] && describe(values[last]);
    return text ? [{ at: times[last], text }] : [];
  };
  const describeOverwrite = ({ server, index }) => `${server} replaces its entries from index ${index} on`;
  const describeCommit = ({ server, index, content, label }) =>
    content && `${server} commits entry ${index}, ${content}${label ? `: ${label}` : ""}`;
  return [...latest(recording.overwrites, describeOverwrite), ...latest(recording.commits, describeCommit)];
}

/**
 * Render the latest captions of the run, or of the current lesson step, oldest first.
 * @param {import("./picture.js").Scene} scene
 */
export function renderCaptions(scene, view) {
  return [...actCaptions(scene), ...eventCaptions(scene, view), ...logCaptions(scene)]
    .filter(({ at }) => at >= scene.since)
    .sort((a, b) => a.at - b.at)
    .slice(-MAX_CAPTIONS)
    .map(({ at, text }) =>
      h("p", { key: `${at} ${text}`, title: text }, h("span.when", null, formatTime(at, " s")), text),
    );
}
