// @ts-check
// Decides which actions apply to a party or a message. Each action is one line of a scenario.

/* global actionPicture, animateNextStep, append, commandOf, currentPicture, endOf, endStepHere, enqueue */
/* global lineOf, sharesLink, state */
/* exported messageActions, partyActions, perform, wouldCut */

/** @type {Record<string, string>} */
const MESSAGE_HELP = {
  Copy: "Add a duplicate, so that the request can arrive twice",
  Hold: "Delay it: Play and Deliver all leave it alone until you release it",
};

/** Runs a command after the current step. `$` stands for a new word. @param {string} command */
function perform(command) {
  enqueue(async () => {
    await append(command.replace(/ \$(?= |$)/, ` ${newWord()}`));
    await animateNextStep();
  });
}

function newWord() {
  const used = new Set(state.lines.slice(0, lineOf()).flatMap((line) => commandOf(line).split(/\s+/)));
  return [..."abcdefghijklmnopqrstuvwxyz"].find((letter) => !used.has(letter)) ?? `v${lineOf()}`;
}

/** Returns whether a command can follow the picture on the screen. */
function canAct() {
  const picture = currentPicture();
  return picture === actionPicture() && !picture.stop && !state.isAnimating && !state.isPlayingAhead;
}

/** @param {string} label @param {string} command */
function action(label, command) {
  return { label, run: () => perform(command) };
}

/** @param {Party} party */
function partyActions(party) {
  if (!canAct()) return [];
  const actions = party.actions.map(([label, command]) => action(label, command));
  if (wouldCut([party.name])) actions.push(action("Cut off from the others", `partition ${party.name}`));
  if (currentPicture().partition.length > 0) actions.push(action("Heal the partition", "heal"));
  return actions;
}

/** Returns whether one of these parties can still reach one of the rest. @param {string[]} names */
function wouldCut(names) {
  const { partition, parties } = actionPicture();
  const groups = partition.length > 0 ? partition : [parties.map((party) => party.name)];
  return groups.some((group) => {
    const inside = group.filter((name) => names.includes(name));
    return inside.length > 0 && inside.length < group.length;
  });
}

/** @param {Message} message */
function messageActions(message) {
  if (!canAct()) return [];
  const labels = [];
  if (!message.is_blocked) labels.push(message.is_held ? "Release" : "Deliver");
  labels.push("Drop");
  if (!message.is_reply) labels.push("Copy");
  if (!message.is_held) labels.push("Hold");
  return labels.map((label) => ({
    label,
    help: MESSAGE_HELP[label],
    run: () => enqueue(() => actOn(message.id, label.toLowerCase())),
  }));
}

/** @param {number} id @param {string} verb */
async function actOn(id, verb) {
  // A message gets its number only at the end of a line.
  await endStepHere();
  const { waiting } = endOf();
  const message = waiting.find((it) => it.id === id);
  if (!message) throw new Error("This message no longer waits.");
  // A link is easier to read than a number, and more likely to fit after a change of the code.
  const isAlone = waiting.filter((other) => sharesLink(message, other)).length === 1;
  const which = isAlone && !message.is_held ? `${message.from} to ${message.to}` : message.number;
  await append(`${verb} ${which}`);
  await animateNextStep();
}
