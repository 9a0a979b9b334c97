// @ts-check
// Starts the page of `--record`. An address that ends in `#13` opens step 13.

/* global byId, enqueue, hooks, showStep, START, state, stepsOf */

function showLinkedStep() {
  enqueue(() => showStep((parseInt(location.hash.slice(1)) || 1) - 1));
}

document.body.className = "recorded";
// A recording has no fields, so the messages take their place.
byId("panels").append(byId("message-panel"));
state.steps = stepsOf(START.run);
hooks.hint = () => "This is a recording. Press Next for one step, or Play for all.";
hooks.playAtEnd = async () => showStep(0);
addEventListener("hashchange", showLinkedStep);
showLinkedStep();
