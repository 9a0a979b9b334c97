//! Deprecated aliases for names from earlier releases. `docs/upgrading.md` explains why they stay.

#[doc(hidden)]
#[deprecated = "use `HistoryEvent`"]
pub type Event<I, O> = crate::HistoryEvent<I, O>;

pub(crate) mod kv {
    #[doc(hidden)]
    #[deprecated = "use `KvInput`"]
    pub type Input = crate::kv::KvInput;

    #[doc(hidden)]
    #[deprecated = "use `KvOutput`"]
    pub type Output = crate::kv::KvOutput;

    #[doc(hidden)]
    #[deprecated = "use `ReadAwareKvModel`"]
    pub type Foresight = crate::kv::ReadAwareKvModel;
}

pub(crate) mod register {
    #[doc(hidden)]
    #[deprecated = "use `RegisterInput`"]
    pub type Input = crate::register::RegisterInput;

    #[doc(hidden)]
    #[deprecated = "use `RegisterOutput`"]
    pub type Output = crate::register::RegisterOutput;
}

#[cfg(test)]
#[expect(deprecated)]
mod tests {
    use crate::{
        Event, EventKind, Limits, Verdict, check_events, check_operations, kv, operations_of,
        register,
    };

    #[test]
    fn the_old_names_work() {
        fn call_and_return<I, O>(input: I, output: O) -> [Event<I, O>; 2] {
            [EventKind::Call(input), EventKind::Return(output)].map(|kind| Event {
                client: 0,
                id: 0,
                kind,
            })
        }
        let get = call_and_return(
            kv::Input::Get { key: "k".into() },
            kv::Output::Value("never written".into()),
        );
        let history = operations_of(get).expect("the call returns");
        let report = check_operations(&kv::Foresight::of(&history), &history, Limits::REPLAYABLE);
        assert_eq!(report.verdict, Verdict::Illegal);
        let write = call_and_return(register::Input::Write(1), register::Output::Written);
        let report = check_events(&register::RegisterModel::default(), write, Limits::REPLAYABLE);
        assert_eq!(report.expect("the call returns").verdict, Verdict::Ok);
    }
}
