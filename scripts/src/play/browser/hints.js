// @ts-check
// Writes the caption of a step without a comment: what has happened, and what the user can do next.

/* global actionPicture, commandOf, currentPicture, endOf, hasNextStep, isFlow, state */
/* exported hint */

function hint() {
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
  const leader = currentLeader();
  if (!leader) return "";
  for (const party of parties.filter((it) => it === leader || it.is_client)) {
    const [label, command] = party.actions.find(([, command]) => command.includes("$")) ?? [];
    if (!command) continue;
    const hasOperated = parties.some((it) => it.is_client && it.caption.length > 0);
    const isKnown = hasOperated || state.lines.some((line) => commandOf(line).startsWith(command.split(" ")[0]));
    return isKnown ? "" : `To give the cluster work, click ${party.name} and choose “${label}”.`;
  }
  return "";
}

/** Returns the leader that can commit: it reaches a majority, and no server there has a later term. */
function currentLeader() {
  const { parties, partition } = currentPicture();
  const servers = parties.filter((party) => !party.is_client);
  const leaders = servers.filter((leader) => {
    const side = partition.find((names) => names.includes(leader.name));
    const peers = servers.filter((it) => !it.is_down && (!side || side.includes(it.name)));
    const isDeposed = peers.some((it) => leader.epoch !== null && (it.epoch ?? 0) > leader.epoch);
    return leader.leads && !isDeposed && 2 * peers.length > servers.length;
  });
  // Without views, the terms of two leaders are unknown.
  return leaders.length === 1 ? leaders[0] : undefined;
}

function advice() {
  if (state.isAnimating && isFlow()) {
    return "Slow motion: all clocks run. Click a server or a message to pause and act on it.";
  }
  if (hasNextStep()) {
    return "Next goes forward in the script. An action here replaces its later lines, and Undo brings them back.";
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
