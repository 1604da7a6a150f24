//! Runs a call from the host program on a thread and a stack that can support it.
//!
//! A C program may call from places where the client cannot run. `atexit` handlers and the destructors of
//! thread-specific data run after Rust's thread-local values are destroyed, and a thread's stack may be too small for a
//! TLS handshake. In these cases the call moves to a new thread, while the caller waits. If the process cannot start a
//! thread, like HAProxy after it has dropped its privileges, the call stays on its thread and gets a new stack.
#![expect(unsafe_code, reason = "a call with C pointers is lent to another thread, and libc knows the stack")]

use std::ops::Range;
use std::sync::mpsc;
use std::thread::Builder;
use std::time::Duration;
use std::{mem, ptr};

use corosensei::stack::DefaultStack;
use tokio::runtime::Handle;

/// A call stays on its thread if this much stack is left. Unoptimised code needs several times as much.
const MIN_STACK: usize = if cfg!(debug_assertions) { 768 * 1024 } else { 192 * 1024 };

const NEW_STACK: usize = 2 * 1024 * 1024;

/// How long to wait for a new thread to start. The thread needs the dynamic loader's lock, so it cannot start while the
/// caller is inside `dlopen` or `dlclose`, which hold that lock.
const START_TIMEOUT: Duration = Duration::from_secs(10);

thread_local! {
    /// The address range of the stack, if the system reveals it. The value has no destructor, so it lasts as long as its
    /// thread.
    static STACK: Option<Range<usize>> = stack();
}

/// A call that one thread lends to another.
struct Lent(&'static mut dyn FnMut());

// SAFETY: the lender waits while the call runs, so its pointers stay valid and no two threads use them at once.
unsafe impl Send for Lent {}

impl Lent {
    fn run(self) {
        (self.0)();
    }
}

/// Runs a call on this thread if its thread-local values still exist and enough stack is left. Otherwise, works like
/// [`on_new_thread`].
pub fn on_capable_thread<T>(call: impl FnOnce() -> T) -> Option<T> {
    if has_thread_locals() && has_enough_stack() { Some(call()) } else { on_new_thread(call) }
}

/// Runs a call on a new thread, for a caller that knows its own stack to be too small. If no thread starts, the call
/// runs on this thread with a new stack.
///
/// Returns `None` if the call panicked on the new thread, or if there is no memory for a stack.
pub fn on_new_thread<T>(call: impl FnOnce() -> T) -> Option<T> {
    let mut call = Some(call);
    let mut result = None;
    let mut run = || result = call.take().map(|call| call());
    if lend_to_new_thread(&mut run).is_none() {
        match DefaultStack::new(NEW_STACK) {
            Ok(stack) => corosensei::on_stack(stack, run),
            Err(error) => {
                crate::log::or_standard_error(|| tracing::error!("cannot allocate a stack: {error}"));
            }
        }
    }
    result
}

/// Returns whether tokio's thread-local value is usable on this thread. That is the only thread-local value that a call
/// cannot do without. The first check on a thread also creates the value.
fn has_thread_locals() -> bool {
    !Handle::try_current().is_err_and(|error| error.is_thread_local_destroyed())
}

/// Returns whether enough stack is left for a call. A caller outside its thread's stack runs on a coroutine's stack.
/// That counts as too small, because its size is unknown, and OpenSSL's coroutines have only 32 KiB.
fn has_enough_stack() -> bool {
    let local = 0_u8;
    let here = ptr::from_ref(&local).addr();
    STACK.with(|stack| match stack {
        // The stack grows down toward `stack.start`.
        Some(stack) => stack.contains(&here) && here - stack.start >= MIN_STACK,
        // Without `/proc`, for example, the stack is unknown. Assume enough, or every call would need a new thread.
        None => true,
    })
}

/// Runs a call on a new thread, and waits for it. If no thread starts in time, returns `None` without running the call.
fn lend_to_new_thread(call: &mut dyn FnMut()) -> Option<()> {
    let (ready_sender, ready_receiver) = mpsc::channel();
    let (call_sender, call_receiver) = mpsc::channel();
    let thread = Builder::new().stack_size(NEW_STACK).spawn(move || {
        // Creating a thread-local value takes the loader's lock, and may block. So the thread does that before it
        // reports that it is ready, while the caller can still give up.
        if has_thread_locals() && ready_sender.send(()).is_ok() {
            call_receiver.into_iter().for_each(Lent::run);
        }
    });
    let thread = thread.ok()?;
    ready_receiver.recv_timeout(START_TIMEOUT).ok()?;
    // SAFETY: this function does not return before the thread that has the reference has ended.
    let call = unsafe { mem::transmute::<&mut dyn FnMut(), &'static mut dyn FnMut()>(call) };
    call_sender.send(Lent(call)).ok()?;
    drop(call_sender);
    drop(thread.join());
    Some(())
}

/// Returns the addresses of this thread's stack.
#[cfg(target_os = "linux")]
fn stack() -> Option<Range<usize>> {
    let mut attributes = mem::MaybeUninit::uninit();
    let mut start = ptr::null_mut();
    let mut size = 0;
    // SAFETY: the attributes are read and destroyed only after they were initialized.
    unsafe {
        if libc::pthread_getattr_np(libc::pthread_self(), attributes.as_mut_ptr()) != 0 {
            return None;
        }
        libc::pthread_attr_getstack(attributes.as_ptr(), &raw mut start, &raw mut size);
        libc::pthread_attr_destroy(attributes.as_mut_ptr());
    }
    Some(start.addr()..start.addr().saturating_add(size))
}

#[cfg(not(target_os = "linux"))]
fn stack() -> Option<Range<usize>> {
    None
}
