//! Faults that the course excludes: any number of servers fail at the same time, and
//! restart at once, or two servers have the same name. The service may stop forever, but
//! it must never return old or lost values.

use labrpc::Server;
use labrt::channel;
use labrt::thread::sleep;
use pbservice::PbServer;
use tester::Factory;

use crate::crashes::use_own_keys;
use crate::harness::{Harness, Parts, SECOND, ms, name, reference};

const SERVERS: usize = 3;
const CLIENTS: usize = 3;

/// The only server whose requests can be delayed.
const SLOW: usize = 0;

#[test]
fn lost_data_is_never_served() {
    tester::test("Test: any number of servers fail", |ctx| {
        let h = Harness::new(ctx, reference(), SERVERS);
        (0..SERVERS).for_each(|i| h.servers().restart(i));
        // Do not wait for the clients, because they may wait for data that is lost.
        drop(h.clerks().spawn_clients(CLIENTS, |i, client| use_own_keys(i, client, || false)));
        sleep(SECOND / 2);
        let pause = [10, 100, 1000][labrt::rng().below(3) as usize];
        for _ in 0..40 {
            disturb(&h);
            sleep(ms(labrt::rng().below(pause)));
        }
    });
}

/// Begins or ends a fault of a random server.
fn disturb(h: &Harness) {
    let (server, fault, is_on) = {
        let mut rng = labrt::rng();
        (rng.below(SERVERS as u64) as usize, rng.below(5), rng.chance(1, 2))
    };
    let servers = h.servers();
    match fault {
        0 => h.link_to_views(server, !is_on),
        1 => {
            let delay = if is_on { labrt::rng().below(1000) } else { 0 };
            servers.network().set_ingress_delay(name(SLOW), ms(delay));
        }
        2 => servers.set_server_reliable(server, !is_on),
        3 if is_on => servers.kill(server),
        _ if !servers.is_alive(server) => servers.restart(server),
        _ => {}
    }
}

/// A second server starts under the name of the only server, which continues to run. The
/// data must reach the next backup.
#[test]
fn second_server_of_a_name_loses_nothing() {
    tester::test("Test: two servers have the same name", |ctx| {
        let make = reference();
        let (parts_tx, parts) = channel::unbounded::<Parts>();
        let make_and_tell = Factory::new(move |setup, parts: Parts| {
            // The send fails if the test no longer needs the parts.
            let _ = parts_tx.send(parts.clone());
            make.make(setup, parts)
        });
        let h = Harness::with_primary(ctx, make_and_tell, 2);
        let client = h.client();
        client.put("k", "first");

        let (me, view_service, make_end) = parts.recv().expect("server 0 has started");
        let second = PbServer::make(&me, view_service, make_end);
        let services = second.services().into_iter().fold(Server::new(), Server::with_service);
        h.servers().network().add_server(me, services);
        sleep(SECOND);
        h.servers().restart(1);
        client.append("k", " second");
        sleep(SECOND);
        h.check_view(1, 0);
        second.kill();
        h.servers().kill(0);
        client.check("k", "first second");
    });
}
