//! Deprecated names from earlier releases. `docs/upgrading.md` explains why they remain.

use crate::{RequestLimit, Server};

#[doc(hidden)]
#[deprecated = "use `RequestLimit`"]
pub type Door = RequestLimit;

impl Server {
    #[doc(hidden)]
    #[deprecated = "use `with_request_limit`"]
    pub fn with_door(self, door: RequestLimit) -> Self {
        self.with_request_limit(door)
    }
}

#[cfg(test)]
#[expect(deprecated)]
mod tests {
    use crate::{Door, Network, Server, Service};

    #[test]
    fn the_old_names_work() {
        let run = labrt::run(&labrt::Config::default(), || {
            let (network, door) = (Network::new(), Door::new());
            let echo = Service::new("Test").method("Echo", |number: u64| number);
            network.add_server("server", Server::new().with_service(echo).with_door(door.clone()));
            let end = network.make_end("client");
            network.connect("client", "server");
            network.enable("client", true);
            door.close_after(1);
            [1_u64, 2].map(|number| end.call("Test.Echo", &number))
        });
        assert_eq!(run.result.expect("the run passes"), [Some(1_u64), None]);
    }
}
