//! Conformance tests for `HashMap` and `HashSet`.

use std::collections::hash_map::{Entry, RandomState};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::BuildHasher;
use std::sync::Mutex;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::run_case;
use labrpc::codec::{decode, encode};

#[test]
fn map_methods_allow_two_phase_borrows() {
    run_case(|| {
        let mut map = HashMap::from([(1, 1)]);
        map.insert(2, map.len());
        map.reserve(map.len());
        map.extend([(map.len() + 1, 3), (9, 0)]);
        assert_eq!(map.remove(&(map.len() + 5)), Some(0));
        *map.get_mut(&map.len()).unwrap() += 10;
        map.retain(|key, _| *key > 1);
        if let Entry::Vacant(entry) = map.entry(map.len() + 2) {
            entry.insert(4);
        }
        for (key, value) in &mut map {
            *value += key;
        }
        assert_eq!(BTreeMap::from_iter(map), BTreeMap::from([(2, 3), (3, 16), (4, 8)]));
    });
}

#[test]
fn a_map_is_found_by_borrowed_keys() {
    run_case(|| {
        let map: HashMap<String, u8> = [("a".to_owned(), 1)].into_iter().collect();
        assert_eq!((map["a"], map.get("b"), map.contains_key("a")), (1, None, true));
        assert_eq!([&map].into_iter().flat_map(HashMap::values).sum::<u8>(), 1);
        assert_eq!(format!("{map:?}"), r#"{"a": 1}"#);
        assert!(map.clone().into_keys().eq(["a"]) && map != HashMap::with_capacity(8));
    });
}

#[test]
fn sets_have_their_operators() {
    run_case(|| {
        let (mut left, right) = (HashSet::from([1, 2]), HashSet::from([2, 3]));
        assert_eq!((&left - &right, &left & &right), ([1].into(), [2].into()));
        assert_eq!((&left | &right, &left ^ &right), ([1, 2, 3].into(), [1, 3].into()));
        assert!(left.remove(&(left.len() - 1)) && left.is_subset(&right));
        assert_eq!(left.union(&right).count(), 2);
    });
}

#[test]
fn every_hasher_has_its_own_keys() {
    run_case(|| {
        let state = RandomState::new();
        assert_eq!(state.hash_one(1), state.clone().hash_one(1));
        assert_ne!(state.hash_one(1), std::hash::RandomState::new().hash_one(1));
        assert!(HashSet::<u8>::with_hasher(state).is_empty());
    });
}

#[test]
fn serde_encodes_the_same_bytes() {
    run_case(|| {
        let date = UNIX_EPOCH + Duration::new(5, 6);
        let bytes =
            encode(&(HashMap::from([(1_u8, 2_u8)]), HashSet::from([3_u8]), Mutex::new(4_u8), date));
        assert_eq!(bytes, encode(&(vec![(1_u8, 2_u8)], vec![3_u8], 4_u8, 5_u64, 6_u32)));
        let back: (HashMap<u8, u8>, HashSet<u8>, Mutex<u8>, SystemTime) = decode(&bytes).unwrap();
        assert_eq!(
            (back.0[&1], back.1.len(), back.2.into_inner().unwrap(), back.3),
            (2, 1, 4, date)
        );
    });
}
