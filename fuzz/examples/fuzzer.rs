//! Runs the target that `FUZZ_TARGET` names under libFuzzer. `fuzz/run` builds it with coverage instrumentation.

#![no_main]
#![allow(clippy::expect_used, reason = "a fuzzer fails by panicking")]

use std::env;
use std::sync::LazyLock;

use cloudhsm_fuzz::{TARGETS, Target};
use peak_alloc::PeakAlloc;

#[global_allocator]
static MEMORY: PeakAlloc = PeakAlloc;

static TARGET: LazyLock<(&str, Target)> = LazyLock::new(|| {
    let wanted = env::var("FUZZ_TARGET").unwrap_or_default();
    *TARGETS
        .iter()
        .find(|(name, _)| *name == wanted)
        .expect("FUZZ_TARGET must name a directory of fuzz/seeds")
});

/// The memory that decoding may use: twice the largest frame, and what serde reserves for a list before reading it.
const MAX_DECODING_MEMORY: usize = 2 * wire::frame::MAX_RESPONSE + (4 << 20);

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let (name, run) = *TARGET;
    let before = MEMORY.current_usage();
    MEMORY.reset_peak_usage();
    run(bytes);
    if matches!(name, "wire" | "calls") {
        let used = MEMORY.peak_usage().saturating_sub(before);
        // An element of a list is larger in memory than in a frame.
        assert!(used <= MAX_DECODING_MEMORY + 64 * bytes.len(), "{used} bytes were used for {}", bytes.len());
    }
});
