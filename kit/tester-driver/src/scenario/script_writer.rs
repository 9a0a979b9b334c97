//! Plays a scenario whose lines a test chooses one by one.

use std::fmt;

use super::lab::Lab;
use super::player::{Observer, Playback, Player};
use super::script::Script;
use tester_core::Context;

/// Plays each line as the player of files does, and writes it down. If the run fails, its report
/// has the script, and the command that opens it in the player.
pub struct ScriptWriter<L> {
    playback: Playback<L>,
    player: Player,
    script: Script,
}

impl<L: Lab> ScriptWriter<L> {
    /// Begins the script with the command `servers`.
    pub fn start(context: &Context, servers: usize) -> Self {
        let player = Player::new::<L>();
        let mut script = Script { name: "script".to_owned(), ..Script::default() };
        add_line(context, &player, &mut script, &format!("servers {servers}"));
        let playback = Playback::start(context, &script, &Observer::default());
        ScriptWriter { playback, player, script }
    }

    /// Adds a line, and plays it.
    ///
    /// # Panics
    ///
    /// If the line is not a command, or if it fails.
    pub fn play(&mut self, line: &str) {
        add_line(self.playback.lab.stage().context(), &self.player, &mut self.script, line);
        let added = self.script.lines.last().expect("the script has the new line");
        self.playback.play_line(&self.script, added);
    }

    /// Reads the lab without any effect on the run, so that the script alone reproduces it. As in
    /// [`Lab::moves`], `read` must not call a server.
    pub fn read<T>(&self, read: impl FnOnce(&L) -> T) -> T {
        labrt::sync::peek_at(labrt::time::peek(), || read(&self.playback.lab))
            .expect("a test reads its lab without waiting")
    }
}

fn add_line(context: &Context, player: &Player, script: &mut Script, line: &str) {
    let words = record::scenario::words(line);
    let added = script.add(script.lines.len() + 1, &words, &player.forms(), player.clients);
    added.unwrap_or_else(|why| panic!("the test has written `{line}`: {why}"));
    context.state().written_script.with(|text| *text += &format!("{line}\n"));
}

impl<L> fmt::Debug for ScriptWriter<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScriptWriter").field("script", &self.script).finish_non_exhaustive()
    }
}
