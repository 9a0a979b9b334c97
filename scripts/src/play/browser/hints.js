// @ts-check
// Writes the caption of a step without a comment: what has happened, and what the user can do next.

/** @import { Party } from "./frames.js" */
import { actionPicture, commandOf, currentPicture, endOf, hasNextStep, isFlow, state } from "./state.js";

export function hint() {
  const sentences = [];
  for (const [i, before] of endOf(state.stepIndex - 1).parties.entries()) {
    sentences.push(...changesOf(before, currentPicture().parties[i]));
  }
  return [...sentences, (!hasNextStep() && firstCommandAdvice()) || advice()].join(" ");
}

/** @param {Party} before @param {Party} after */
function changesOf(before, after) {
  // With a notice such as "view is locked", a part of the state is unknown.
  if (after.is_down || after.notice !== before.notice) return [];
  const changes = [];
  if (after.leads !== before.leads) {
    changes.push(`${after.name} ${after.leads ? "now leads" : "no longer leads"}.`);
  }
  const lost = before.log.findIndex(({ epoch }, i) =>
    epoch !== null && after.log[i]?.epoch !== epoch && after.log[i]?.status !== "snapshot");
  if (lost >= 0) {
    const { text } = before.log[lost];
    changes.push(`${after.name} has lost ${text.length > 0 && text !== "?" ? `“${text}”` : "its entry"} at index ${lost + 1}.`);
  }
  return changes;
}

/** Says how to give a leader its first command. Such an action has a `$` for a new word. */
function firstCommandAdvice() {
  const { parties } = currentPicture();
  if (!parties.some((party) => party.leads)) return "";
  for (const party of parties) {
    const [label, command] = party.actions.find(([, command]) => command.includes("$")) ?? [];
    if (!command) continue;
    const hasOperated = parties.some((it) => it.is_client && it.caption.length > 0);
    const isKnown = hasOperated || state.lines.some((line) => commandOf(line).startsWith(command.split(" ")[0]));
    return isKnown ? "" : `To give the cluster work, click ${party.name} and choose “${label}”.`;
  }
  return "";
}

function advice() {
  if (state.isAnimating && isFlow()) {
    return "Slow motion: all clocks run. Click a server or a message to pause and act on it.";
  }
  if (hasNextStep()) {
    return "Next goes forward in the script. An action here replaces its later lines.";
  }
  if (actionPicture().waiting.some((message) => !message.is_held && !message.is_blocked)) {
    return "Messages wait for you. Deliver or drop them, click a server, or press Play to let time run.";
  }
  if (state.stepIndex > 0) {
    return "The clocks stand still, so a server may be waiting to send. Click it, or press Run 100 ms or Play.";
  }
  return "These servers run your code. Click one, or press Play to let time run. To find bugs, try crashes, " +
    "partitions and late messages: the run stops when a check of the tester fails.";
}
