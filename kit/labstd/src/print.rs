//! The macros that print. `dbg!` is not among them: it wraps code that is also there without it.

#[doc(hidden)]
#[macro_export]
macro_rules! __line {
    ($macro:ident, $($argument:tt)*) => {{
        let _line = $crate::__private::Line::begin();
        $crate::__private::real::$macro!($($argument)*);
    }};
}

/// Like std's `print!`. If its arguments only read, it does not change a run.
#[macro_export]
macro_rules! print {
    ($($argument:tt)*) => { $crate::__line!(print, $($argument)*) };
}

/// Like std's `println!`. If its arguments only read, it does not change a run.
#[macro_export]
macro_rules! println {
    ($($argument:tt)*) => { $crate::__line!(println, $($argument)*) };
}

/// Like std's `eprint!`. If its arguments only read, it does not change a run.
#[macro_export]
macro_rules! eprint {
    ($($argument:tt)*) => { $crate::__line!(eprint, $($argument)*) };
}

/// Like std's `eprintln!`. If its arguments only read, it does not change a run.
#[macro_export]
macro_rules! eprintln {
    ($($argument:tt)*) => { $crate::__line!(eprintln, $($argument)*) };
}
