//! Conformance tests for the APIs of rand 0.10 and 0.8.

use crate::run_case;
use std::collections::BTreeSet;
use std::time::Duration;

#[test]
fn ranges_give_all_their_values_and_no_others() {
    run_case(|| {
        use rand::RngExt;
        let dice: BTreeSet<u8> = (0..500).map(|_| rand::random_range(1..=6)).collect();
        assert!(dice.into_iter().eq(1..=6));
        let (mut rng, times) =
            (rand::rng(), Duration::from_millis(150)..Duration::from_millis(300));
        assert!(times.contains(&rng.random_range(times.clone())));
        assert!((0.0..1.0).contains(&rng.random::<f64>()));
        assert!(rng.random_bool(1.0) && !rand::random_bool(0.0) && rand::random_ratio(3, 3));
        assert_ne!(rand::random::<u128>(), rand::random_iter().next().unwrap());
    });
}

#[test]
fn the_prelude_has_the_methods_of_slices() {
    run_case(|| {
        use rand::prelude::*;
        fn pick<R: Rng + ?Sized>(rng: &mut R, items: &[u32]) -> u32 {
            items.choose(rng).copied().unwrap()
        }
        let (mut rng, mut items): (ThreadRng, Vec<u32>) = (rand::rng(), (0..50).collect());
        items.shuffle(&mut rng);
        assert!(!items.is_sorted() && pick(&mut rng, &items) < 50);
        assert_eq!(items.sample(&mut rng, 5).collect::<BTreeSet<_>>().len(), 5);
        assert_eq!(items.choose_weighted(&mut rng, |item| u8::from(*item == 7)), Ok(&7));
        assert_eq!(
            ([4, 4].sample_array(&mut rng), [4].sample_array::<_, 2>(&mut rng)),
            (Some([4, 4]), None)
        );
        assert!([4].choose_iter(&mut rng).unwrap().take(2).eq(&[4, 4]));
        assert_eq!(items.partial_shuffle(&mut rng, 3).0.len(), 3);
        assert_eq!((4..5).choose(&mut rng), Some(4));
        let mut bytes = [[0_u8; 16]; 2];
        rng.fill_bytes(&mut bytes[0]);
        rand::fill(&mut bytes[1]);
        assert!(!bytes.contains(&[0; 16]));
    });
}

#[test]
fn a_seed_gives_the_numbers_of_the_real_crate() {
    run_case(|| {
        use rand::rngs::{SmallRng, StdRng};
        use rand::{RngExt, SeedableRng};
        let mut real = <real_rand::rngs::StdRng as real_rand::SeedableRng>::seed_from_u64(1);
        let expected = real_rand::RngExt::random_range(&mut real, 0..u64::MAX);
        assert_eq!(StdRng::seed_from_u64(1).random_range(0..u64::MAX), expected);
        assert!(StdRng::seed_from_u64(1).fork() == StdRng::from_rng(&mut StdRng::seed_from_u64(1)));
        let [one, other] = [(); 2].map(|()| rand::make_rng::<SmallRng>().random::<u128>());
        assert_ne!(one, other);
    });
}

#[test]
fn rand_0_8_api_works() {
    run_case(|| {
        use rand08::distributions::{Alphanumeric, DistString, Distribution, Standard, Uniform};
        use rand08::seq::SliceRandom;
        use rand08::{Rng, SeedableRng, thread_rng};
        let mut rng: rand08::rngs::ThreadRng = thread_rng();
        assert!((150..300).contains(&rng.gen_range(150..300)));
        assert!(rng.gen_bool(1.0) && !rng.gen_ratio(0, 2));
        assert_ne!(rng.r#gen::<u128>(), rng.sample::<u128, _>(Standard));
        assert_eq!(
            ([3].choose(&mut rng), [3, 4].choose_multiple(&mut rng, 9).count()),
            (Some(&3), 2)
        );
        assert!(
            thread_rng().sample_iter(&Alphanumeric).take(9).all(|it| it.is_ascii_alphanumeric())
        );
        assert_eq!(Alphanumeric.sample_string(&mut rng, 8).len(), 8);
        let [one, other] = [(); 2].map(|()| rand08::rngs::SmallRng::from_entropy().r#gen::<u128>());
        assert_ne!(one, other);
        assert_eq!(
            (Uniform::new(5, 6).sample(&mut rng), Uniform::new_inclusive(6, 6).sample(&mut rng)),
            (5, 6)
        );
        assert!((1..7).contains(&rng.sample(Uniform::from(1..7))));
    });
}
