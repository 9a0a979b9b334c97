// @ts-check
// Creates the elements of the page. They are in a script, because a local file cannot load HTML.

document.body.innerHTML = `
<header class="bar">
  <h1 id="title"></h1>
  <button id="back" title="Key: left arrow">‹ Back</button>
  <button id="play" class="primary" title="Key: p">Play</button>
  <button id="next" title="Key: right arrow">Next ›</button>
  <label for="speed">speed</label>
  <select id="speed">
    <option value="0.4">slow<option value="1" selected>normal<option value="3">fast<option value="10">fastest
  </select>
  <code id="position" class="right"></code>
  <button id="open" class="live right">Scenarios…</button>
  <button id="new" class="live">New cluster…</button>
  <button id="rebuild" class="live">Rebuild and replay</button>
  <button id="save" class="live">Save as a test…</button>
  <button id="help" title="Symbols and keys">?</button>
</header>
<p id="caption" role="status"></p>
<main>
  <div id="left">
    <section id="stage">
      <div class="bar">
        <button id="run" class="live" title="All clocks run, and the messages travel">Run 100 ms</button>
        <button id="partition" class="live">Partition…</button>
        <button id="heal" class="live" hidden>Heal</button>
        <b id="stopped" hidden>Stopped. Go back, or rebuild.</b>
        <b id="groups" hidden></b>
      </div>
      <svg id="ring" role="group" aria-label="Servers and clients"><g id="links"/><g id="parties"/><g id="dots"/></svg>
      <p class="legend">
        <i class="icon"></i>request <i class="icon reply"></i>reply
        <span id="log-legend" class="bar"><i class="items"></i>with entries <i class="epochs"></i>terms</span>
      </p>
    </section>
    <section id="output-panel" hidden>
      <div class="bar"><h2>Output</h2></div>
      <ol id="output" tabindex="0"></ol>
    </section>
    <pre id="report" tabindex="0"></pre>
  </div>
  <div id="panels">
    <section id="log-panel" hidden>
      <div class="bar">
        <h2>Logs</h2>
        <span class="legend right">
          <i class="entry stored"></i>uncommitted <i class="entry"></i>committed
          <i class="entry applied"></i>applied <i class="entry snapshot"></i>snapshot
        </span>
      </div>
      <div id="logs" tabindex="0"></div>
    </section>
    <section id="field-panel" class="live">
      <div class="bar">
        <h2>Your fields</h2><small><mark>changed</mark> in this step</small>
        <button id="all-fields" class="right">All servers</button>
      </div>
      <p id="no-fields" class="legend" hidden>The fields that your <code>describe</code> returns appear here.</p>
      <div id="fields" tabindex="0"></div>
    </section>
  </div>
  <aside>
    <section id="message-panel">
      <div class="bar">
        <h2>Messages</h2><small id="count"></small>
        <span class="live right"><button id="deliver-all">Deliver all</button><button id="drop-all">Drop all</button></span>
      </div>
      <ul id="messages" tabindex="0"></ul>
    </section>
    <section id="script-panel">
      <div class="bar">
        <h2>Script</h2><small id="seed"></small>
        <span class="live right"><button id="undo" title="Key: Ctrl-Z">Undo</button><button id="redo" title="Key: Ctrl-Shift-Z">Redo</button></span>
      </div>
      <ol id="script"></ol>
      <form id="prompt" class="live">
        <input id="command" list="forms" placeholder="add a line: crash S0" aria-label="Next line of the script" autocomplete="off">
        <datalist id="forms"></datalist>
      </form>
    </section>
  </aside>
</main>
<div id="menu" hidden></div>
<dialog id="help-dialog">
  <h2>Symbols and keys</h2>
  <dl>
    <dt>circle, square<dd>A server, a client. Each has its own clock, which runs only when a line lets it.
    <dt>colour, crown<dd>The term of a server or an entry. A server with a crown believes that it leads.
    <dt>A, B<dd>The sides of a partition. A dotted link is cut.
    <dt>!<dd>The server that has caused a failure. A dashed circle is down.
    <dt><i class="icon">RV</i><i class="icon reply">RV</i><dd>A request and a reply, with the initials of their method.
      A dashed one is held. A yellow square means that it carries a list, such as entries.
    <dt><i class="icon reply" style="--tint:var(--alarm)">no</i><dd>A reply that seems to be a refusal.
    <dt><span class="entry"><b>2</b> x</span><dd>An entry of term 2. Until it is applied, its command is inferred: <b>?</b> means unknown.
    <dt>in 212 ms<dd>An <code>Instant</code> among the fields, as its server's clock sees it.
    <dt>← → Home End<dd>Go to another step.
    <dt>p, Space<dd>Play or pause.
    <dt class="live">Ctrl-Z, Ctrl-Shift-Z<dd class="live">Undo or redo a change of the script.
    <dt>0 to 8, Escape<dd>Open or close the menu of a server.
  </dl>
  <button id="close-help">Close</button>
</dialog>
<dialog id="open-dialog">
  <h2>Open a scenario of this lab</h2>
  <p id="scenarios" class="bar"></p>
  <button>Cancel</button>
</dialog>
<dialog id="new-dialog">
  <h2>Begin a new script</h2>
  <p>How many servers?</p>
  <p id="sizes" class="bar"></p>
  <button id="cancel-new">Cancel</button>
</dialog>
<dialog id="partition-dialog"><form>
  <h2>Partition the network</h2>
  <p>Choose one side. No message passes between it and the rest until you press Heal.</p>
  <p id="members" class="bar"></p>
  <button id="cut" class="primary">Cut off</button>
  <button id="cancel-partition" type="button">Cancel</button>
</form></dialog>
<dialog id="save-dialog"><form>
  <h2>Save the whole script as a test</h2>
  <p><label>scenarios/mine/ <input id="name" required autocomplete="off"> .scenario</label></p>
  <p><small>The file gets the line <code>allow refusals</code>. If changed code cannot follow a line,
    the test then ends there and passes, without its later <code>expect</code> lines.</small></p>
  <p id="save-error" role="alert"></p>
  <button class="primary">Save</button>
  <button id="replace" type="button" hidden>Replace</button>
  <button id="cancel-save" type="button">Cancel</button>
</form></dialog>
`;
