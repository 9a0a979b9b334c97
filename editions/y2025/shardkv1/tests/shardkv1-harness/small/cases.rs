//! The cases of a test.
//!
//! Only a run shows which calls a controller makes. So a test has a case for each position that a
//! call may have. An earlier case lists the calls, and omits the cases whose positions do not fit.
//! This way the number of a case means the same for every solution, and its run needs no other.

use std::fmt;

use tester::Context;

use super::{Call, Configs, Lab, Service};
use crate::Solution;
use crate::shardcfg::ShardConfig;

/// The number of calls of one function that the cases can disturb.
const MAX_CALLS: usize = 24;

/// A position among the calls of one function of a controller.
#[derive(Clone, Copy)]
pub struct Point {
    /// The position of the call, from 0.
    pub index: usize,
    /// The number of the case that lists the calls.
    listing: usize,
    /// Decides from the earlier calls and the call itself whether this point is worth a case.
    is_wanted: fn(&[Call], &Call) -> bool,
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "call {}", self.index + 1)
    }
}

/// A case that lists the calls of one function of a controller.
#[derive(Clone, Copy)]
pub struct Listing(usize);

impl Listing {
    /// Returns all points. A case with one of them runs only if its call exists and is wanted.
    pub fn points(self, is_wanted: fn(&[Call], &Call) -> bool) -> Vec<Point> {
        (0..MAX_CALLS).map(|index| Point { index, listing: self.0, is_wanted }).collect()
    }
}

/// The steps of a case. They return the calls that the case lists.
type Steps<C> = Box<dyn Fn(&mut Service<C>) -> Vec<Call> + Send + Sync>;

pub struct Case<C> {
    sentence: String,
    points: Vec<Point>,
    has_snapshots: bool,
    /// Whether the steps begin with a configuration in the store, and values in group 1.
    is_set_up: bool,
    steps: Steps<C>,
}

impl<C> Case<C> {
    /// Lets the groups take a snapshot after each command.
    pub fn with_snapshots(&mut self, has_snapshots: bool) {
        self.has_snapshots = has_snapshots;
    }

    /// Lets the steps begin before `init_config`.
    pub fn with_empty_store(&mut self) {
        self.is_set_up = false;
    }
}

/// The cases of a test, simplest first.
pub struct Cases<C = ShardConfig>(Vec<Case<C>>);

impl<C> Default for Cases<C> {
    fn default() -> Self {
        Cases(Vec::new())
    }
}

impl<C: Lab> Cases<C> {
    /// Runs one case.
    pub fn play(&self, ctx: &Context, number: usize) {
        self.run(ctx, C::solution(), number);
    }
}

impl Cases {
    /// Runs one case of this library. This is not generic, so the test program need not compile it.
    pub fn play_with(&self, ctx: &Context, solution: Solution, number: usize) {
        self.run(ctx, solution, number);
    }
}

impl<C: Configs> Cases<C> {
    /// Adds a case that disturbs the calls at these points. `sentence` describes it in a report.
    pub fn add(
        &mut self,
        sentence: String,
        points: &[Point],
        steps: impl Fn(&mut Service<C>) + Send + Sync + 'static,
    ) -> &mut Case<C> {
        let listing = self.add_listing(sentence, move |service| {
            steps(service);
            Vec::new()
        });
        let case = self.case_of(listing);
        case.points = points.to_vec();
        case
    }

    /// Adds a case whose steps return the calls that later cases disturb.
    pub fn add_listing(
        &mut self,
        sentence: String,
        steps: impl Fn(&mut Service<C>) -> Vec<Call> + Send + Sync + 'static,
    ) -> Listing {
        let steps = Box::new(steps);
        let points = Vec::new();
        self.0.push(Case { sentence, points, has_snapshots: false, is_set_up: true, steps });
        Listing(self.0.len() - 1)
    }

    /// Returns the case that lists these calls.
    pub fn case_of(&mut self, listing: Listing) -> &mut Case<C> {
        &mut self.0[listing.0]
    }

    /// Returns the number of each case.
    pub fn numbers(&self) -> Vec<usize> {
        (0..self.0.len()).collect()
    }

    fn run(&self, ctx: &Context, solution: Solution, number: usize) {
        let case = &self.0[number];
        let mut service = Service::start(ctx, solution, &case.sentence, case.has_snapshots);
        if case.is_set_up {
            service.store_first_config();
            service.write_first_values();
        }
        let calls = (case.steps)(&mut service);
        if calls.len() > MAX_CALLS {
            ctx.warn(&format!(
                "the controller makes {} calls, but the cases disturb only the first {MAX_CALLS}",
                calls.len()
            ));
        }
        for (later, case) in self.0.iter().enumerate() {
            for Point { index, is_wanted, .. } in
                case.points.iter().filter(|it| it.listing == number)
            {
                if !calls.get(*index).is_some_and(|call| is_wanted(&calls[..*index], call)) {
                    ctx.cases().omit_case(later);
                }
            }
        }
    }
}
