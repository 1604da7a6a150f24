//! The directives in a script that a tool reads itself, from a pipe, `-f` or `-c`.

use std::cell::Cell;
use std::rc::Rc;

use super::{Directive, Testbed, TestbedError, directive};
use crate::console::{self, Console};
use crate::dev::{Dev, Faults};
use crate::shell::Tool;

/// Obeys the directives that a console comes across, as `record` and `check` do.
pub struct Piped {
    testbed: Rc<Testbed>,
    trouble: Rc<Cell<Option<String>>>,
}

impl Piped {
    /// Takes over the tool's development cluster, if it has one. A directive that fails ends the script. One that these HSMs
    /// cannot obey at all is a comment, as it was in earlier releases, with a warning.
    pub fn attach(console: &mut dyn Console, tool: Tool, dev: Option<Dev>, faults: Faults) -> Self {
        let testbed =
            Rc::new(dev.map_or_else(|| Testbed::existing(Vec::new()), |dev| Testbed::around(dev, faults)));
        testbed.has_session.set(true);
        let this = Self { testbed, trouble: Rc::default() };
        let (testbed, trouble) = (Rc::downgrade(&this.testbed), Rc::clone(&this.trouble));
        console.on_comment(Box::new(move |line| {
            let Some((text, testbed)) = directive(line).zip(testbed.upgrade()) else { return true };
            if matches!(Directive::parse(text), Some(Directive::Tool(named, None)) if named == tool) {
                return true;
            }
            let Err(error) = testbed.obey(text) else { return true };
            let (is_fatal, line) = (
                !matches!(error, TestbedError::NoDirective | TestbedError::NotDevelopment),
                Directive::redacted(line),
            );
            if is_fatal {
                trouble.set(Some(format!("{line}: {error}")));
            } else {
                console::report(&format!("{}: warning: ignored {line}: {error}", tool.name()));
            }
            !is_fatal
        }));
        this
    }

    /// Stops the development cluster as [`Dev::stop_after_others`] does.
    ///
    /// # Errors
    ///
    /// The directive that ended the script, and why.
    pub fn stop(self, gives_up: impl Fn() -> bool) -> Result<(), String> {
        if let Some(dev) = Rc::into_inner(self.testbed).and_then(|mut testbed| testbed.dev.take()) {
            dev.stop_after_others(console::report, gives_up);
        }
        self.trouble.take().map_or(Ok(()), Err)
    }
}
