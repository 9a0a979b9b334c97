//! What a lab gets under the name `crossbeam_channel`: the channels of labrt, which wait in the
//! simulator. They are the same types, so code may mix both names.

pub use labrt::channel::{
    IntoIter, Iter, ReadyTimeoutError, Receiver, RecvError, RecvTimeoutError, Select,
    SelectTimeoutError, SelectedOperation, SendError, SendTimeoutError, Sender, TryIter,
    TryReadyError, TryRecvError, TrySelectError, TrySendError, after, at, bounded, never, tick,
    unbounded,
};
pub use labrt::{select, select_biased};
