//! An operator who prunes the audit logs and takes backups, and the monitoring of server 0.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use testutils::process::{hsmd, run, utf8};
use testutils::random::SeededRandom;
use testutils::raw_client::{LONG_TIMEOUTS, connect_as_co};

use crate::context::{Context, SERVERS};
use crate::nodes::Usage;

/// The operator, with the last exported segment of each server's audit log.
pub(crate) struct Maintenance {
    context: Arc<Context>,
    directory: PathBuf,
    random: SeededRandom,
    segments: Vec<Option<PathBuf>>,
    next: u32,
}

impl Maintenance {
    pub(crate) fn new(context: &Arc<Context>, directory: &Path) -> Self {
        let context = Arc::clone(context);
        let random = SeededRandom::new(context.seed, "keeper");
        Self { context, directory: directory.to_owned(), random, segments: vec![None; SERVERS], next: 0 }
    }

    pub(crate) fn work(mut self) -> Self {
        let context = Arc::clone(&self.context);
        while !context.is_over() {
            let pause = self.random.millis(1000..5000);
            context.pause(pause);
            let server = self.random.below(SERVERS);
            match self.random.below(3) {
                0 => self.back_up(server),
                _ => self.prune_log(server),
            }
        }
        self
    }

    /// Exports the log, verifies that it joins what was exported before, and prunes it.
    fn prune_log(&mut self, server: usize) {
        self.next += 1;
        let segment = self.directory.join(format!("audit{server}_{}", self.next));
        let hsm = self.context.nodes[server].directory();
        // If the last attempt was cut short, its segment is not pruned yet.
        if let Some(last) = self.segments[server].clone()
            && !self.hsmd(server, &["audit", "prune", utf8(&hsm), utf8(&last)])
        {
            return;
        }
        if !self.hsmd(server, &["audit", "export", utf8(&hsm), utf8(&segment)]) {
            return;
        }
        let last = self.segments[server].replace(segment.clone());
        let segments: Vec<&str> = last.iter().chain([&segment]).map(|path| utf8(path)).collect();
        let verified = run(&mut hsmd(&[&["audit", "verify"], segments.as_slice()].concat()), "");
        if verified.code != Some(0) {
            self.context.report.violation(format!("the audit log of server {server}: {}", verified.stderr));
        }
        let text = std::fs::read_to_string(&segment).unwrap();
        let records = u64::try_from(text.lines().count().saturating_sub(1)).unwrap();
        self.context.report.add("audit records exported, verified and pruned", records);
        last.iter().for_each(|last| std::fs::remove_file(last).unwrap());
    }

    fn back_up(&mut self, server: usize) {
        self.next += 1;
        let file = self.directory.join("backup");
        let key = self.directory.join("key");
        let hsm = self.context.nodes[server].directory();
        let file = utf8(&file);
        let key = utf8(&key);
        for path in [file, key] {
            // There is none the first time.
            let _ = std::fs::remove_file(path);
        }
        if self.hsmd(server, &["backup", utf8(&hsm), "--out", file, "--key-file", key, "--new-key"])
            && run(&mut hsmd(&["check-backup", file, "--key-file", key]), "").code != Some(0)
        {
            self.context.report.violation(format!("a backup of server {server} is not one"));
        }
    }

    /// Runs `hsmd`, which may fail only during a fault of the HSM.
    fn hsmd(&self, server: usize, arguments: &[&str]) -> bool {
        let node = &self.context.nodes[server];
        let before = node.fault_epoch();
        let exited = run(&mut hsmd(arguments), "");
        if exited.code == Some(0) {
            self.context.report.count(&format!("runs of hsmd {}", arguments[0]));
            return true;
        }
        // On a busy machine, the program's timeout may be too short.
        let is_late = exited.stderr.contains("no response for 10 s");
        // The log was pruned, and the HSM was down or its disk full since. A lost record would show as a gap before the
        // next segment.
        let is_empty = exited.stderr.contains("the audit log is empty");
        if before.is_some() && node.fault_epoch() == before && !is_late && !is_empty {
            self.context.report.violation(format!("hsmd {arguments:?}: {}", exited.stderr));
        }
        false
    }

    /// Checks that the rest of each log continues what was exported.
    pub(crate) fn verify(&self) {
        for (server, segment) in self.segments.iter().enumerate() {
            let directory = self.context.nodes[server].directory();
            if let Some(segment) = segment {
                // A kill may have come between the export and its pruning.
                run(&mut hsmd(&["audit", "prune", utf8(&directory), utf8(segment)]), "").with_code(0);
            }
            let segments: Vec<&str> = segment.iter().chain([&directory]).map(|path| utf8(path)).collect();
            let verified = run(&mut hsmd(&[&["audit", "verify"], segments.as_slice()].concat()), "");
            match verified.code {
                Some(0) => self.context.report.count("audit logs that verify at the end"),
                _ => self.context.report.violation(format!("the audit log of {server}: {}", verified.stderr)),
            }
        }
    }
}

/// Measures server 0, which runs until the end, and how long a CO needs to log in.
pub(crate) fn watch(context: &Context) -> Vec<Usage> {
    let mut usages = Vec::new();
    while !context.is_over() {
        let node = &context.nodes[0];
        usages.extend(node.usage());
        let before = node.fault_epoch();
        let began = Instant::now();
        let is_logged_in =
            context.runtime.block_on(connect_as_co(&context.direct[0], &LONG_TIMEOUTS)).is_some();
        if before.is_some() && node.fault_epoch() == before {
            context.report.time("a CO connects and logs in among the others", began.elapsed());
            if !is_logged_in {
                context.report.violation("a CO does not get in".to_owned());
            }
        }
        context.pause(Duration::from_millis(1000));
    }
    usages
}
