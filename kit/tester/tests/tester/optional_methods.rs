//! Checks that the tester calls a server's optional methods only if their signatures match. A
//! method with the same name but a different signature must still compile.

#![allow(dead_code, reason = "the tester must not call most of these methods")]

use std::fmt::Debug;
use std::sync::Arc;

use tester::Node;
use tester::clients::play::{RaftView, ReadRaft};

/// Returns the description and the replica that the tester gets from a server with these methods.
macro_rules! inspect_server {
    ($($method:item)*) => {{
        struct Server;
        impl Server {
            fn services(&self) -> Vec<labrpc::Service> {
                Vec::new()
            }
            $($method)*
        }
        tester::node! {
            struct ServerNode(Server) without kill, is_leader;
            replicas "same";
        }
        let node = ServerNode(Arc::new(Server));
        let mut replica = None;
        node.show_replica(&mut |index, state| replica = Some(format!("{index} {state:?}")));
        (node.describe(), replica)
    }};
}

#[test]
fn methods_with_the_right_signature_are_called() {
    let expected = (Some("term=1".to_owned()), Some("7 'a'".to_owned()));
    let plain = inspect_server! {
        fn describe(&self) -> String { "term=1".into() }
        fn show_replica(&self, show: impl FnOnce(u64, &dyn Debug)) { show(7, &'a'); }
    };
    assert_eq!(plain, expected);
    let shared = inspect_server! {
        fn describe(self: &Arc<Self>) -> String { "term=1".into() }
        fn show_replica(self: &Arc<Self>, show: &mut dyn FnMut(u64, &dyn Debug)) { show(7, &'a'); }
    };
    assert_eq!(shared, expected);
}

#[test]
fn methods_with_other_signatures_are_ignored() {
    for found in [
        inspect_server! {},
        inspect_server! {
            fn describe(&self) { panic!() }
            fn show_replica(&self) -> String { panic!() }
        },
        inspect_server! {
            fn describe(&self, _verbose: bool) -> String { panic!() }
            fn show_replica(&self, _server: usize) { panic!() }
        },
        inspect_server! {
            fn describe(_entry: &u64) -> String { panic!() }
            fn show_replica(&mut self, _label: &str, _server: usize) { panic!() }
        },
        inspect_server! {
            fn describe(&self) -> &str { panic!() }
        },
    ] {
        assert_eq!(found, (None, None));
    }
}

struct View {
    term: u64,
}

/// Defines a lab module with these items, and returns the term that the tester reads from its view.
macro_rules! view_term {
    ($($item:item)*) => {{
        mod lab {
            pub(super) struct Peer;
            $($item)*
        }
        let peer = Arc::new(lab::Peer);
        tester::unstable::optional!(view, lab::Peer, &peer, lab, View, View).map(|view| view.term)
    }};
}

#[test]
fn view_is_read_only_if_it_has_the_expected_type() {
    let of_skeleton = view_term! {
        #[expect(clippy::module_inception, reason = "as with `pub mod raft;` in the crate raft")]
        pub(super) mod lab {}
        pub(super) struct View { pub(super) term: u64 }
        impl Peer { pub(super) fn view(&self) -> Option<View> { Some(View { term: 3 }) } }
    };
    assert_eq!(of_skeleton, Some(3));
    for other in [
        view_term! {},
        view_term! { pub(super) struct View(u64); },
        view_term! { impl Peer { pub(super) fn view(&self) -> String { panic!() } } },
        view_term! { impl Peer { pub(super) fn view<R>(&self, _: impl Fn(u64) -> R) -> R { panic!() } } },
        view_term! {
            pub(super) struct View { line: String }
            impl Peer { pub(super) fn view(&self) -> Option<View> { panic!() } }
        },
    ] {
        assert_eq!(other, None);
    }
}

/// Returns the peer that the tester gets from a server with this method.
macro_rules! peer_of_server {
    ($($method:item)?) => {{
        mod lab {
            use super::Arc;
            pub(super) struct Server(pub(super) Arc<u64>);
            impl Server { $($method)? }
        }
        let server = Arc::new(lab::Server(Arc::new(7)));
        tester::unstable::optional!(shown_raft as peer, lab::Server, &server).map(|peer| format!("{peer:?}"))
    }};
}

#[test]
fn a_peer_is_read_only_if_it_has_the_expected_type() {
    let of_skeleton = peer_of_server! { pub(super) fn shown_raft(&self) -> &Arc<u64> { &self.0 } };
    assert_eq!(of_skeleton, Some("7".to_owned()));
    for other in [
        peer_of_server! {},
        peer_of_server! { fn shown_raft(&self) -> &Arc<u64> { panic!() } },
        peer_of_server! { pub(super) fn shown_raft(&self) -> &u64 { panic!() } },
        peer_of_server! { pub(super) fn shown_raft(&self) -> Arc<u64> { panic!() } },
        peer_of_server! { pub(super) fn shown_raft(&mut self, _: usize) -> &Arc<u64> { panic!() } },
    ] {
        assert_eq!(other, None);
    }
}

/// Returns the view that the player reads from a server whose Raft has this method.
macro_rules! shown_view {
    ($($method:item)?) => {{
        struct Raft;
        impl Raft { $($method)? }
        struct Server(Arc<Raft>);
        impl Server {
            fn services(&self) -> Vec<labrpc::Service> {
                Vec::new()
            }
            fn shown_raft(&self) -> &Arc<Raft> {
                &self.0
            }
        }
        tester::node! { struct ServerNode(Server) without kill, is_leader; }
        let read: ReadRaft = tester::read_raft!(Server);
        read(&ServerNode(Arc::new(Server(Arc::new(Raft))))).map(|view| format!("{view:?}"))
    }};
}

#[test]
fn the_view_of_a_shown_raft_is_read_without_the_name_of_its_crate() {
    #[derive(Debug, Default)]
    struct View {
        term: u64,
        voted_for: Option<usize>,
        is_leader: bool,
        snapshot_index: u64,
        snapshot_term: u64,
        terms: Vec<u64>,
        commit_index: u64,
    }
    fn leader() -> View {
        View {
            term: 4,
            voted_for: Some(1),
            is_leader: true,
            snapshot_index: 5,
            snapshot_term: 2,
            terms: vec![3, 4],
            commit_index: 6,
        }
    }

    assert_eq!(
        shown_view! { fn view(&self) -> Option<View> { Some(leader()) } },
        Some(format!("Raft{:?}", leader()))
    );
    assert_eq!(
        shown_view! { fn view(self: &Arc<Self>) -> Option<View> { Some(View::default()) } },
        Some(format!("Raft{:?}", View::default()))
    );
}

#[test]
fn a_shown_raft_may_have_its_own_view() {
    /// It has the size of the skeleton's `View`, but not its fields.
    #[derive(Debug)]
    struct Status(RaftView);
    mod own {
        #[derive(Debug)]
        pub(super) struct View {
            pub(super) term: u64,
        }
    }

    for other in [
        shown_view! {},
        shown_view! { fn view(&self) -> &str { panic!() } },
        shown_view! { fn view(&self) -> Option<View> { panic!() } },
        shown_view! { fn view(&mut self, _: usize) { panic!() } },
        shown_view! { fn view(&self) -> Status { panic!() } },
        shown_view! { fn view(&self) -> Option<Status> { panic!() } },
        shown_view! { fn view(&self) -> Option<own::View> { Some(own::View { term: 3 }) } },
    ] {
        assert_eq!(other, None);
    }
}
