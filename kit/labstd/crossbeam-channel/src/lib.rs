//! A drop-in replacement for `crossbeam_channel` that blocks in the simulator. It re-exports
//! labrt's channel types, so code may use either path.

pub use labrt::channel::{
    IntoIter, Iter, ReadyTimeoutError, Receiver, RecvError, RecvTimeoutError, Select,
    SelectTimeoutError, SelectedOperation, SendError, SendTimeoutError, Sender, TryIter,
    TryReadyError, TryRecvError, TrySelectError, TrySendError, after, at, bounded, never, tick,
    unbounded,
};
pub use labrt::{select, select_biased};
