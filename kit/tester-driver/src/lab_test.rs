//! The macros that define the tests of a lab.

use tester_core::run::context::Context;

/// Defines a `#[test]`. The arguments are its name, its title, its body, and the
/// [`Factory`](tester_core::Factory) with which the body makes its servers.
///
/// ```
/// # #[allow(non_snake_case)]
/// # mod tests {
/// # use tester::{Cluster, Context, Factory, Net, Node};
/// type MakeServer = Factory<Box<dyn Node>>;
///
/// fn basic_agree(ctx: &Context, make: MakeServer) {
///     Cluster::new(ctx, 3, Net::Reliable, move |setup| make.make(setup, ()));
/// }
///
/// # fn reference() -> MakeServer { unimplemented!() }
/// tester::lab_test!(basic_agree_2B, "Test (2B): basic agreement", basic_agree, reference());
/// # }
/// ```
///
/// For a test with parameters, the body can be a closure. An optional last
/// argument names the function that runs the test, such as
/// [`test_alone`](crate::test_alone); the default is [`test`](crate::test()).
///
/// Attributes such as `#[ignore]` may stand before the name. After the name, a torture test has
/// the [rules that it checks](Context::checks_rules), as in `rules = "paxos:1,4"`.
#[macro_export]
macro_rules! lab_test {
    ($(#[$attribute:meta])* $name:ident, rules = $rules:literal, $title:expr, $body:expr,
        $factory:expr $(, $run:path)? $(,)?) => {
        $crate::lab_test!(
            $(#[$attribute])* $name,
            $title,
            |ctx, make| {
                ctx.checks_rules($rules);
                $crate::run_body(ctx, $body, make)
            },
            $factory
            $(, $run)?
        );
    };
    ($(#[$attribute:meta])* $name:ident, $title:expr, $body:expr, $factory:expr $(,)?) => {
        $crate::lab_test!($(#[$attribute])* $name, $title, $body, $factory, $crate::test);
    };
    ($(#[$attribute:meta])* $name:ident, $title:expr, $body:expr, $factory:expr,
        $run:path $(,)?) => {
        #[test]
        $(#[$attribute])*
        fn $name() {
            $run(&$title, |ctx| $crate::run_body(ctx, $body, $factory));
        }
    };
}

/// Defines a `#[test]` which checks that broken servers fail a test of the lab.
///
/// The first three arguments are the name, the body and the factory, as for
/// [`lab_test!`](crate::lab_test!). The fourth argument is a number of seeds:
/// the test must fail with at least one of them. The last arguments are the
/// texts that the failure report must contain. `"a" | "b"` means that one of
/// the two texts is enough.
///
/// ```
/// # mod tests {
/// # use tester::{Cluster, Context, Factory, Net, Node};
/// # type MakeServer = Factory<Box<dyn Node>>;
/// # fn basic_agree(_: &Context, _: MakeServer) {}
/// # fn forgetful() -> MakeServer { unimplemented!() }
/// tester::caught!(forgets, basic_agree, forgetful(), 20, "apply error", "index 1" | "index 2");
/// # }
/// ```
///
/// The test runs in a child process, as a [`ChildTest`](crate::ChildTest).
#[macro_export]
macro_rules! caught {
    ($name:ident, $body:expr, $factory:expr, $seeds:expr, $($($word:literal)|+),+ $(,)?) => {
        #[test]
        fn $name() {
            let title = concat!("Test: a server that ", stringify!($name));
            let run = || $crate::test(title, |ctx| $crate::run_body(ctx, $body, $factory));
            if let Some(report) = $crate::ChildTest::broken($seeds).run(run) {
                report.assert_caught(&[$(&[$($word),+]),+]);
            }
        }
    };
}

/// Defines a module `parts` with one test. This test checks the filters that
/// select the tests of a part, such as `2A`. Each filter must select the given
/// number of tests of the binary, and only tests of its own part.
///
/// ```
/// # #[cfg(any())]
/// tester::unstable::parts![("2A", 3), ("2B", 10)];
/// ```
#[macro_export]
macro_rules! parts {
    ($($part:expr),+ $(,)?) => {
        mod parts {
            #[test]
            fn each_part_has_the_courses_tests() {
                $crate::assert_parts(&[$($part),+]);
            }
        }
    };
}

/// Runs the body of a test. For the macros of this crate only.
#[doc(hidden)]
pub fn run_body<F>(ctx: &Context, body: impl FnOnce(&Context, F), factory: F) {
    body(ctx, factory);
}
