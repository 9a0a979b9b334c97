//! Compares a JSON file from an earlier release with the current output.

#![allow(dead_code, reason = "each test program uses a part")]

use std::mem::discriminant;

use serde_json::Value;

/// Checks that everything in `stored` is also in `read`, which may have more fields.
#[track_caller]
pub(crate) fn assert_kept(stored: &Value, read: &Value, path: &str) {
    match stored {
        Value::Object(fields) => {
            for (name, value) in fields {
                assert_kept(value, &read[name], &format!("{path}.{name}"));
            }
        }
        Value::Array(items) => {
            (0..).zip(items).for_each(|(i, item)| assert_kept(item, &read[i], path));
        }
        // The last digit may change when a number is read and written again.
        Value::Number(number) => {
            let difference = read.as_f64().unwrap_or(f64::NAN) - number.as_f64().unwrap();
            assert!(difference.abs() < 1e-9, "{path} is {read}, not {stored}");
        }
        _ => assert_eq!(read, stored, "{path}"),
    }
}

/// Checks that each field of a stored report still exists, with a value of the same type.
pub(crate) fn assert_has_fields(report: &Value, stored: &Value, path: &str) {
    let is_optional = stored.is_null() || report.is_null();
    let is_same_type = discriminant(report) == discriminant(stored);
    assert!(is_optional || is_same_type, "{path} is {report}, but was {stored}");
    for (name, value) in stored.as_object().into_iter().flatten() {
        assert!(report.get(name).is_some(), "{path}.{name} is missing");
        assert_has_fields(&report[name], value, &format!("{path}.{name}"));
    }
    for (index, item) in stored.as_array().into_iter().flatten().enumerate() {
        assert_has_fields(&report[index], item, &format!("{path}[{index}]"));
    }
}
