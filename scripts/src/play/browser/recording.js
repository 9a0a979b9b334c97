// @ts-check
// Starts the page of `--record`. An address that ends in `#13` opens step 13.

import { byId } from "./dom.js";
import { stepsOf } from "./frames.js";
import { enqueue } from "./playback.js";
import { START, hooks, state } from "./state.js";
import { showStep } from "./view.js";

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
