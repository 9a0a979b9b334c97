//! The course's tests of labgob, the codec.
//!
//! Source: `labgob/test_test.go` of MIT 6.824 / 6.5840, since 2018.
//! Differences:
//!
//! 1. Go's test encodes a variable of an interface type, and must first
//!    register the types that the variable can hold (`Register`). Here an enum
//!    replaces both.
//! 2. Go's package warns of mistakes, and its tests count the warnings. In Rust
//!    most of these mistakes are impossible, as the tests show: private fields
//!    are encoded like others, and a decoded value is always new. One mistake
//!    remains possible: a skipped field. `assert_roundtrip` finds it.

use std::collections::BTreeMap;

use labrpc::codec::{assert_roundtrip, decode, encode};
use serde::{Deserialize, Serialize};

use crate::junk_server::JunkNet;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct T1 {
    int_0: i64,
    int_1: i64,
    string_0: String,
    string_1: String,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct T2 {
    slice: Vec<T1>,
    map: BTreeMap<i64, Box<T1>>,
    interface: Value,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct T3 {
    int_999: i64,
}

/// The values that Go's interface variable can hold.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Value {
    T3(T3),
}

#[test]
fn gob() {
    tester::test("Test: values survive the codec", |_| {
        let t1 = T1 { int_1: 1, string_1: "6.5840".into(), ..T1::default() };
        let pair = T1 { int_0: 1, int_1: 2, string_0: "x".into(), string_1: "y".into() };
        let t2 = T2 {
            slice: vec![T1::default(), t1.clone()],
            map: BTreeMap::from([(99, Box::new(pair))]),
            interface: Value::T3(T3 { int_999: 999 }),
        };
        let bytes = encode(&(0i64, 1i64, &t1, &t2));
        let decoded: (i64, i64, T1, T2) = decode(&bytes).expect("the bytes come from encode");
        assert_eq!(decoded, (0, 1, t1, t2));
        let (_, _, t1, t2) = decoded;
        assert_eq!((t1.int_0, t1.int_1), (0, 1));
        assert_eq!((t1.string_0.as_str(), t1.string_1.as_str()), ("", "6.5840"));
        assert_eq!((t2.slice.len(), t2.slice[1].int_1), (2, 1));
        assert_eq!((t2.map.len(), t2.map[&99].string_1.as_str()), (1, "y"));
    });
}

mod private {
    use serde::{Deserialize, Serialize};

    /// Go would skip the second field, because it is not exported.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    pub(super) struct T4 {
        pub(super) yes: i64,
        no: i64,
    }

    impl T4 {
        pub(super) fn new(yes: i64, no: i64) -> Self {
            Self { yes, no }
        }
    }
}

#[test]
fn capital() {
    tester::test("Test: private fields are encoded too", |_| {
        let value = vec![BTreeMap::from([(private::T4::new(1, 2), 3i64)])];
        assert_roundtrip(&value);
        assert_roundtrip(&Vec::<BTreeMap<private::T4, i64>>::new());
        assert_eq!(value[0].keys().next().map(|t4| t4.yes), Some(1));
    });
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct WithSkippedField {
    kept: i64,
    #[serde(skip)]
    lost: i64,
}

#[test]
#[should_panic(expected = "encoding and decoding changed the value")]
fn assert_roundtrip_finds_a_skipped_field() {
    assert_roundtrip(&WithSkippedField { kept: 1, lost: 2 });
}

/// Go does not send zero values. So if the reply variable holds an old value, a
/// reply of zero does not replace this value in Go.
#[test]
fn default() {
    tester::test("Test: a reply replaces an earlier one", |_| {
        let (_net, end) = JunkNet::with_client();
        let mut reply: Option<i64> = end.call("JunkServer.Handler1", "99");
        assert_eq!(reply, Some(99));
        reply = end.call("JunkServer.Handler1", "0");
        assert_eq!(reply, Some(0));
    });
}
