//! Keeps the text of an expected panic from the user. redb panics on a corrupt page, and the store reports that as an
//! error of its own. The panic's text would only make a command that has coped with the damage look as if it crashed.

use std::cell::Cell;
use std::panic;
use std::sync::Once;

thread_local! {
    static IS_QUIET: Cell<bool> = const { Cell::new(false) };
}

/// Runs `work`. If it panics, prints nothing, and returns `None`. Other threads' panics are still printed.
pub(super) fn catch_quietly<T>(work: impl FnOnce() -> T) -> Option<T> {
    // A process has only one panic hook, so the hook is replaced once, by one that asks the panicking thread.
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous_hook = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            if !IS_QUIET.get() {
                previous_hook(panic);
            }
        }));
    });

    IS_QUIET.set(true);
    let result = panic::catch_unwind(panic::AssertUnwindSafe(work)).ok();
    IS_QUIET.set(false);
    result
}
