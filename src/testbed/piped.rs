//! The directives that a tool reads itself: from a pipe, `-f` or `-c`, or typed at its prompt.

use std::cell::Cell;
use std::rc::Rc;

use super::{Directive, SessionOptions, Site, Testbed, TestbedError, directive};
use crate::console::{self, Console};
use crate::shell::{self, Operator, Shell, Tool, code};

/// Runs a program's sessions, and the directives in their input, as `record` and `check` do.
pub struct Piped(Rc<Listener>);

/// The source of the commands, which determines how a failed directive is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Driver {
    /// A person at a terminal. A directive that fails is reported, and the session goes on.
    Person,
    /// A script. A directive that fails ends it.
    Script,
    /// A script whose output is JSON, which only the program's own tool can print.
    JsonScript,
}

struct Listener {
    testbed: Testbed,
    /// The tool of this program.
    own: Tool,
    driver: Driver,
    site: Cell<Option<Site>>,
    stop: Cell<Option<Stop>>,
}

/// The reason why a session ends before its input does.
enum Stop {
    /// A directive has requested a new session.
    Next(Tool, Option<Site>),
    /// A directive has failed, with this message.
    Failed(String),
}

impl From<Operator> for Driver {
    fn from(operator: Operator) -> Self {
        match operator {
            Operator::Person => Self::Person,
            Operator::Script => Self::Script,
        }
    }
}

impl Piped {
    /// Takes over the testbed. If its HSMs do not support directives, those are ignored with a warning.
    pub fn attach(console: &mut dyn Console, own: Tool, testbed: Testbed, driver: Driver) -> Self {
        let listener =
            Rc::new(Listener { testbed, own, driver, site: Cell::default(), stop: Cell::default() });
        let weak = Rc::downgrade(&listener);
        console.on_comment(Box::new(move |line| {
            weak.upgrade().is_none_or(|listener| listener.on_comment(line))
        }));
        Self(listener)
    }

    /// Runs a session of the program's own tool by calling `own_session`, and then those that directives ask for. Returns the
    /// worst exit code.
    ///
    /// # Errors
    ///
    /// If a directive or `own_session` fails.
    pub fn run(
        &self,
        console: &mut dyn Console,
        options: SessionOptions,
        mut own_session: impl FnMut(&mut dyn Console, &Testbed, Option<Site>) -> Result<u8, String>,
    ) -> Result<u8, String> {
        let Listener { testbed, own, site, stop, .. } = &*self.0;
        let mut tool = *own;
        let mut worst = 0;
        loop {
            testbed.tool.set(Some(tool));
            let ended = testbed.protection.apply(|| {
                if tool == *own {
                    own_session(console, testbed, site.get())
                } else {
                    self.other_session(tool, console, options)
                }
            })?;
            testbed.end_session();
            worst = code::worse(worst, ended);
            match stop.take() {
                Some(Stop::Failed(reason)) => return Err(reason),
                Some(Stop::Next(next, at)) if worst == 0 || options.on_error == shell::OnError::Continue => {
                    tool = next;
                    site.set(at);
                    console.resume(tool.redact(), tool.is_answer());
                }
                Some(Stop::Next(..)) | None => return Ok(worst),
            }
        }
    }

    /// Stops the testbed as [`Testbed::stop`] does.
    pub fn stop(self, gives_up: impl Fn() -> bool) {
        if let Some(listener) = Rc::into_inner(self.0) {
            for fault in listener.testbed.unfired() {
                console::report(&format!("{}: warning: never fired: {fault}", listener.own.name()));
            }
            listener.testbed.stop(gives_up);
        }
    }

    fn other_session(
        &self,
        tool: Tool,
        console: &mut dyn Console,
        options: SessionOptions,
    ) -> Result<u8, String> {
        let work = |shell: Option<&mut dyn Shell>| match shell {
            Some(shell) => shell::run(shell, options.on_error).report(tool.name(), Operator::Script),
            None => code::UNREACHED,
        };
        self.0
            .testbed
            .session((tool, self.0.site.get()), console, options, work)
            .map_err(|error| error.to_string())
    }
}

impl Listener {
    /// Runs a comment if it is a directive, and returns whether the session continues.
    fn on_comment(&self, line: &str) -> bool {
        let Some(text) = directive(line) else { return true };
        let line = Directive::redacted(line);
        let stop = match self.run_directive(text) {
            Ok(next) => next,
            Err(error) if self.ends_script(&error) => Some(Stop::Failed(format!("{line}: {error}"))),
            Err(error) => {
                console::report(&format!("{}: warning: ignored {line}: {error}", self.own.name()));
                None
            }
        };
        let continues = stop.is_none();
        self.stop.set(stop);
        continues
    }

    fn run_directive(&self, text: &str) -> Result<Option<Stop>, TestbedError> {
        let current = self.testbed.tool.get().unwrap_or(self.own);
        match Directive::parse(text)? {
            Directive::Tool(tool, site) if (tool, site) == (current, self.site.get()) && site.is_none() => {
                Ok(None)
            }
            Directive::Tool(tool, _) if tool != self.own && self.driver != Driver::Script => {
                Err(TestbedError::OtherTool)
            }
            Directive::Tool(_, Some(Site::Clone)) if self.testbed.clone_size().is_none() => {
                Err(TestbedError::NoClone)
            }
            Directive::Tool(tool, site) => Ok(Some(Stop::Next(tool, site))),
            Directive::Clone(nodes) => {
                self.testbed.create_clone(nodes).map(|()| Some(Stop::Next(current, None)))
            }
            Directive::Fault(fault) if self.driver == Driver::Person => {
                self.testbed.inject(&fault)?;
                console::report(&format!("FAULT ON PURPOSE: {fault}"));
                Ok(None)
            }
            Directive::Sign(line) if self.driver == Driver::Person => {
                console::report(self.testbed.sign(line)?.trim_end());
                Ok(None)
            }
            Directive::Fault(_)
            | Directive::File(_)
            | Directive::Cluster(..)
            | Directive::Setup(_)
            | Directive::Sign(_) => self.testbed.run_directive(text).map(|()| None),
        }
    }

    fn ends_script(&self, error: &TestbedError) -> bool {
        let is_comment = match error {
            TestbedError::NoDirective | TestbedError::NotDevelopment => true,
            TestbedError::Malformed(_) => !self.testbed.supports_directives(),
            _ => false,
        };
        !is_comment && self.driver != Driver::Person
    }
}
