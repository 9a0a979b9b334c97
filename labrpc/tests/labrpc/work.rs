//! Tests that calls are throttled when a run sends too many bytes.

use labrpc::{Server, Service};

use crate::fixture::{Fixture, assert_result};

/// The throttle allows a burst of 30 MB. Both the request and the reply count.
#[test]
fn large_messages_delay_the_next_request_by_at_most_26_ms() {
    tester::test_in_virtual_time("Test: large messages", |_| {
        let fixture = Fixture::new();
        let echo = Service::new("Text").method("Echo", |text: String| text);
        fixture.network.add_server("echo", Server::new().with_service(echo));
        let end = fixture.network.make_end("to echo");
        fixture.network.connect("to echo", "echo");
        fixture.network.enable("to echo", true);
        let echo = |bytes| end.call::<_, String>("Text.Echo", &"x".repeat(bytes)).is_some();

        assert!(echo(14_000_000));
        assert_result(fixture.call(0), true, 0);
        assert!(echo(2_000_000));
        assert_result(fixture.call(0), true, 26);
        assert_result(fixture.call(0), true, 0);
    });
}
