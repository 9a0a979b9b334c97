//! Keeps a node out of its cluster unless it has its own disk.
//!
//! Raft is safe only if a server remembers its votes and the entries that it has acknowledged. A
//! node with an empty, foreign or old folder has forgotten them, and Raft cannot tell. So, as in
//! etcd, each disk has an identity that the peers remember. It lies below Raft, in the stamp of
//! the journal.
//!
//! **The roster.** A new disk draws a random number. The *roster* lists the numbers of all disks,
//! of all groups, and is the identity of the cluster. Each call of a node names its disk, and the
//! receiver drops the call unless its roster has that disk at the caller's place. So a wrong disk
//! takes no part, whether or not anybody has noticed it.
//!
//! **An empty disk** cannot know whether it is the first one of its node. It starts no server
//! until it has a roster, and asks its peers for theirs. If one lists this very disk, the node has
//! only missed the end of the first start, and takes that roster. If one has something else at its
//! place, the node has lost a disk, and stops. If *all* peers reply, and none has a place for it,
//! then nobody has worked with an earlier disk, and their numbers are the roster. A majority of
//! replies is not enough: a node that has lost its disk and a node that has never run would found
//! a second cluster, while the only one with the data is down.
//!
//! **A foreign disk** has a roster that contradicts those of its peers. Of two such nodes, neither
//! can tell which is wrong. So a node stops only when a majority contradicts it.
//!
//! **The witness** is the file `disk-of-NODE` beside the folder, with a copy of the stamp. It lets
//! a node stop at once, and when all peers are down or have lost their folders too. The stamp
//! counts the starts of the node, so the witness also exposes a copy from before the last start.
//! Nothing exposes a later copy, or an old copy that comes back together with its witness.
//!
//! **Gaps.** A journal from before the stamps is taken to be the node's own. Its roster begins
//! with gaps, so that a cluster with a dead node keeps working. Nodes fill their gaps from rosters
//! that do not contradict theirs, and learn of added groups in the same way. An empty disk never
//! fills a gap, because its node may have had a disk before.
//!
//! `replace.rs` is the one way for a node to get a new disk.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::{fmt, fs};

use anyhow::{Context, Result, bail};
use labdisk::Disk;
use labrt::storage::Persister;
use labrt::sync::RwLock;
use labrt::thread;
use labrt::time::Duration;
use serde::{Deserialize, Serialize};

use crate::home::{Home, cannot};
use crate::layout::Layout;
use crate::link::{Link, wrong_token};
use crate::protocol::{QUESTION, Voucher};

/// The place in a roster of a disk that is not known yet. No disk has this number.
const GAP: u64 = 0;

/// What a journal says about its disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Stamp {
    disk: u64,
    starts: u64,
    /// The disk of each node. It is empty until the node has joined its cluster.
    roster: Vec<u64>,
}

impl fmt::Display for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "disk {:x}, start {}, roster", self.disk, self.starts)?;
        self.roster.iter().try_for_each(|disk| write!(f, " {disk:x}"))
    }
}

impl Stamp {
    fn parse(text: &str) -> Option<Self> {
        let number = |text: &str| u64::from_str_radix(text, 16).ok();
        let (disk, rest) = text.trim().strip_prefix("disk ")?.split_once(", start ")?;
        let (starts, roster) = rest.split_once(", roster")?;
        let roster = roster.split_whitespace().map(number).collect::<Option<_>>()?;
        Some(Stamp { disk: number(disk)?, starts: starts.parse().ok()?, roster })
    }

    fn draw() -> Result<Self> {
        let disk = getrandom::u64().context("cannot draw the number of a disk")?;
        Ok(Stamp { disk: disk.max(GAP + 1), starts: 0, roster: Vec::new() })
    }

    fn disk_of(&self, node: usize) -> u64 {
        self.roster.get(node).copied().unwrap_or(GAP)
    }

    /// Puts this disk into the roster, at the place of its node.
    fn enter(&mut self, node: usize, layout: &Layout) {
        self.roster.resize(self.roster.len().max(layout.nodes().len()), GAP);
        self.roster[node] = self.disk;
    }

    fn contradicts(&self, other: &Stamp) -> bool {
        let mut pairs = self.roster.iter().zip(&other.roster);
        pairs.any(|(&mine, &theirs)| mine != GAP && theirs != GAP && mine != theirs)
    }

    fn fill_gaps(&mut self, other: &Stamp) {
        let known = |node| if self.disk_of(node) == GAP { other } else { &*self }.disk_of(node);
        self.roster = (0..self.roster.len().max(other.roster.len())).map(known).collect();
    }
}

/// The folder of a node, and its witness.
pub(crate) struct Place {
    layout: Layout,
    node: usize,
    folder: PathBuf,
    witness: PathBuf,
}

impl Place {
    pub(crate) fn of(layout: &Layout, node: usize, home: &Home) -> Self {
        let name = layout.name(node);
        let folder = home.0.join(&name);
        let witness = home.0.join(format!("disk-of-{name}"));
        Place { layout: layout.clone(), node, folder, witness }
    }

    /// Opens the disk, unless the witness speaks against it.
    pub(crate) fn open(self) -> Result<(Identity, Arc<Disk>, Persister)> {
        let witness = self.read_witness()?;
        if witness.is_some() && !Disk::exists(&self.folder) {
            bail!(self.refusal("has lost its data"));
        }
        let mut stamp = Stamp::draw()?;
        let owner = self.layout.identity(self.node);
        let (disk, persister) = Disk::open_stamped(&self.folder, &owner, |found| {
            match found {
                None => {}
                Some("") => stamp.enter(self.node, &self.layout),
                Some(text) => stamp = Stamp::parse(text).context("the data is from a newer kit")?,
            }
            if let Some(witness) = &witness {
                self.compare(&stamp, witness)?;
            }
            stamp.starts += 1;
            anyhow::Ok(stamp.to_string())
        })?;
        if !stamp.roster.is_empty() {
            self.write_witness(&stamp)?;
        }
        let identity = Identity {
            place: self,
            disk: Arc::clone(&disk),
            stamp: RwLock::new(stamp),
            silent: RwLock::default(),
        };
        Ok((identity, disk, persister))
    }

    /// Writes a folder with the state of a peer, which has this stamp.
    pub(crate) fn refill(&self, peer: Stamp, state: &[u8]) -> Result<()> {
        // The count goes on, so that the witness exposes the old folder if it turns up again.
        let starts = self.read_witness().ok().flatten().map_or(0, |witness| witness.starts) + 1;
        let known = peer.disk_of(self.node);
        let disk = if known == GAP { Stamp::draw()?.disk } else { known };
        let mut stamp = Stamp { disk, starts, roster: peer.roster };
        stamp.enter(self.node, &self.layout);
        Disk::import(&self.folder, &self.layout.identity(self.node), stamp.to_string(), state)?;
        self.write_witness(&stamp)
    }

    fn compare(&self, stamp: &Stamp, witness: &Stamp) -> Result<()> {
        let problem = if stamp.disk != witness.disk {
            "is not the disk that this node had"
        } else if stamp.starts < witness.starts || stamp.roster.is_empty() {
            "is an old copy"
        } else {
            return Ok(());
        };
        bail!(self.refusal(&format!("{problem}, says {}", self.witness.display())))
    }

    fn read_witness(&self) -> Result<Option<Stamp>> {
        let bytes = match fs::read(&self.witness) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.with_context(|| cannot("read", &self.witness))?,
        };
        let stamp = Stamp::parse(&String::from_utf8_lossy(&bytes));
        stamp.map(Some).with_context(|| format!("{} is damaged: delete it", self.witness.display()))
    }

    fn write_witness(&self, stamp: &Stamp) -> Result<()> {
        Ok(labdisk::write_file(&self.witness, &format!("{stamp}\n"))?)
    }

    /// Returns the line with which the node stops.
    fn refusal(&self, problem: &str) -> String {
        let folder = self.folder.display();
        let way_out = match self.layout.servers {
            // The others are not a majority, so they cannot elect the leader to copy from.
            1 | 2 => "restore a backup of the whole cluster".to_owned(),
            _ => format!("run `replace {}`", self.layout.name(self.node)),
        };
        format!("{folder} {problem}: put the right folder back, or {way_out}")
    }
}

/// Who a running node is, and whom it works with.
pub(crate) struct Identity {
    place: Place,
    disk: Arc<Disk>,
    /// It changes only after the journal has it.
    stamp: RwLock<Stamp>,
    /// The peers that have not replied to the last question.
    silent: RwLock<Vec<usize>>,
}

impl Identity {
    pub(crate) fn stamp(&self) -> Stamp {
        self.stamp.read().clone()
    }

    pub(crate) fn voucher(&self) -> Voucher {
        Voucher { node: self.place.node, disk: self.stamp.read().disk }
    }

    /// Returns whether a disk is in the roster.
    pub(crate) fn knows(&self, Voucher { node, disk }: Voucher) -> bool {
        self.stamp.read().disk_of(node) == disk
    }

    /// Returns the peers without which this node cannot join.
    pub(crate) fn awaited(&self) -> Vec<usize> {
        if self.stamp.read().roster.is_empty() { self.silent.read().clone() } else { Vec::new() }
    }

    /// Returns when the node has a roster, or says why it must stop.
    pub(crate) fn join(&self) -> Result<()> {
        let Place { layout, node, .. } = &self.place;
        let mut stamp = self.stamp();
        if !stamp.roster.is_empty() {
            return Ok(());
        }
        let mut survey = Survey::new(self);
        stamp.roster = loop {
            let stamps = survey.ask(layout.nodes())?;
            if let Some(peer) = stamps.values().find(|peer| peer.disk_of(*node) == stamp.disk) {
                break peer.roster.clone();
            } else if let Some((&peer, _)) = stamps.iter().find(|(_, it)| *node < it.roster.len()) {
                let problem = format!("is new, but {} has run without it", layout.name(peer));
                bail!(self.place.refusal(&format!("{problem}, so the node has lost its data")));
            } else if stamps.len() == layout.nodes().len() {
                break stamps.values().map(|peer| peer.disk).collect();
            }
            survey.warn(waiting(layout, &self.awaited()));
        };
        self.save(stamp)?;
        self.place.write_witness(&self.stamp())
    }

    /// Returns when the roster has no gaps and a majority agrees with it, or says why the node
    /// must stop. In a lab with shards, the controller must agree too.
    pub(crate) fn confirm(&self) -> Result<()> {
        let Place { layout, node, witness, .. } = &self.place;
        let juries = [0, layout.group_of(*node)];
        let mut survey = Survey::new(self);
        loop {
            let mut stamp = self.stamp();
            let matters = |&peer: &usize| {
                juries.contains(&layout.group_of(peer)) || stamp.disk_of(peer) == GAP
            };
            let (mut agree, mut contradict) = (Vec::new(), Vec::new());
            for (peer, theirs) in survey.ask(layout.nodes().filter(matters))? {
                if stamp.contradicts(&theirs) {
                    contradict.push(peer);
                } else if !theirs.roster.is_empty() {
                    stamp.fill_gaps(&theirs);
                    agree.push(peer);
                }
            }
            let others = layout.names(contradict.iter().copied()).join(" ");
            if juries.iter().any(|&group| layout.is_majority(group, &contradict)) {
                // The witness of a foreign disk would speak against the right one.
                fs::remove_file(witness).with_context(|| cannot("remove", witness))?;
                bail!(self.place.refusal(&format!("is from another cluster than {others}")));
            }
            let has_gaps = layout.nodes().any(|peer| stamp.disk_of(peer) == GAP);
            if stamp != self.stamp() {
                self.save(stamp)?;
            }
            if !has_gaps && juries.iter().all(|&group| layout.is_majority(group, &agree)) {
                return Ok(());
            } else if !contradict.is_empty() {
                survey.warn(format!(
                    "ignores {others}, whose data is from another cluster than its own: start the \
                     other nodes, and the wrong one stops"
                ));
            }
        }
    }

    fn save(&self, stamp: Stamp) -> Result<()> {
        self.disk.set_stamp(stamp.to_string())?;
        *self.stamp.write() = stamp;
        Ok(())
    }
}

/// Says why a node with an empty disk does not serve yet.
pub(crate) fn waiting(layout: &Layout, awaited: &[usize]) -> String {
    let names = layout.names(awaited.iter().copied()).join(" ");
    format!("waits for {names}: a node without data starts only when all nodes run")
}

/// Asks peers for their stamps again and again, with growing pauses.
struct Survey<'a> {
    identity: &'a Identity,
    pause: Duration,
    warnings: BTreeSet<String>,
}

impl<'a> Survey<'a> {
    const SHORTEST_PAUSE: Duration = Duration::from_millis(10);
    const LONGEST_PAUSE: Duration = Duration::from_millis(320);

    fn new(identity: &'a Identity) -> Self {
        Survey { identity, pause: Duration::ZERO, warnings: BTreeSet::new() }
    }

    /// Returns the stamps of those nodes that reply. Fails if a majority has another token.
    fn ask(&mut self, nodes: impl Iterator<Item = usize>) -> Result<BTreeMap<usize, Stamp>> {
        thread::sleep(self.pause);
        self.pause = (2 * self.pause).clamp(Self::SHORTEST_PAUSE, Self::LONGEST_PAUSE);
        let Place { layout, node, .. } = &self.identity.place;
        let mut stamps = BTreeMap::from([(*node, self.identity.stamp())]);
        let (mut silent, mut refusing) = (Vec::new(), Vec::new());
        for peer in nodes.filter(|peer| peer != node) {
            let link = Link::to(layout, peer);
            match link.ask(QUESTION, |peer| peer.stamp(&())) {
                Ok(stamp) => _ = stamps.insert(peer, stamp),
                Err(reason) => {
                    self.warn(format!("has no reply from {}: {reason}", layout.name(peer)));
                    silent.push(peer);
                    refusing.extend(link.refuses_token().then_some(peer));
                }
            }
        }
        if layout.is_majority(layout.group_of(*node), &refusing) {
            bail!(wrong_token(layout, &refusing));
        }
        *self.identity.silent.write() = silent;
        Ok(stamps)
    }

    /// Prints a line once. It keeps quiet at first, because nodes never start at the same moment.
    fn warn(&mut self, text: String) {
        let Place { layout, node, .. } = &self.identity.place;
        if self.pause == Self::LONGEST_PAUSE && self.warnings.insert(text.clone()) {
            printing::error_line!("warning: {} {text}", layout.name(*node));
        }
    }
}
