//! The other spellings of placeholders that a page may declare with `#! var`. The usual spelling is `<CO_PASS>`. After
//! `#! var $CO_PASS=secret`, the page may also write `$CO_PASS` or `${CO_PASS}`, and `[user]` works likewise.
//!
//! A page is read with the usual spelling in their place, so the rest of the reader need not know of them.

use super::directive::PageDirective;
use super::element::Element;
use super::placeholders::MARKS;
use crate::transcript::compare::pattern::{ESCAPE, literal};

/// Each spelling, with the placeholder that it means.
#[derive(Default)]
pub(crate) struct Spellings(Vec<(String, String)>);

impl Spellings {
    /// Adds what the directives among these elements declare, wherever they stand.
    pub(super) fn collect(&mut self, elements: &[Element]) {
        for element in elements {
            if let Element::Directive(_, text) = element {
                self.declare(text);
            } else if let Element::Code(block) = element {
                for line in block.text.lines() {
                    self.declare(line);
                }
            } else if let Element::Container(_, inner) = element {
                self.collect(inner);
            }
        }
    }

    fn declare(&mut self, line: &str) {
        let Some(PageDirective::Variable(Some((name, _)))) = PageDirective::parse(line) else { return };
        let Some(placeholder) = placeholder_for(name) else { return };
        let bare = placeholder.trim_matches(['<', '>']);
        // A shell has two spellings of a variable, `${NAME}` and `$NAME`. Declaring either declares both.
        let shell_spellings = vec![format!("${{{bare}}}"), format!("${bare}")];
        let is_shell_variable = bare.chars().all(is_name) && shell_spellings.iter().any(|it| it == name);
        for spelling in if is_shell_variable { shell_spellings } else { vec![name.to_owned()] } {
            if self.0.iter().all(|(known, _)| *known != spelling) {
                self.0.push((spelling, placeholder.clone()));
            }
        }
    }

    /// Puts the usual spelling into the code and the directives.
    pub(super) fn apply(&self, elements: &mut [Element]) {
        for element in elements {
            if let Element::Directive(_, text) = element {
                *text = self.usual(text);
            } else if let Element::Code(block) = element {
                block.text = block.text.split_inclusive('\n').map(|line| self.usual(line)).collect();
            } else if let Element::Container(_, inner) = element {
                self.apply(inner);
            }
        }
    }

    /// Returns a line with the usual spelling, unless it is a `#! var`.
    pub(super) fn usual(&self, line: &str) -> String {
        let directive = line.find("#!").and_then(|at| PageDirective::parse(line.get(at..)?));
        if matches!(directive, Some(PageDirective::Variable(_))) {
            return line.to_owned();
        }
        self.replaced(line, |_, placeholder| placeholder.to_owned())
    }

    /// Prepares a line of output that an update writes into the page. Printed text that only looks like a declared
    /// spelling gets an escape, as in `$[\]NAME`.
    pub(crate) fn escaped(&self, line: &str) -> String {
        self.replaced(line, |spelling, _| {
            let (mark, rest) = spelling.split_at(1);
            [mark, ESCAPE, rest].concat()
        })
    }

    /// Returns a new line of output with the page's own spelling of each placeholder. A spelling without a closing
    /// bracket, such as `$NAME`, is not used, because it could run into the next word.
    pub(crate) fn own(&self, line: String) -> String {
        let closed = self.0.iter().filter(|(spelling, _)| !spelling.ends_with(is_name));
        closed.fold(line, |line, (spelling, placeholder)| line.replace(placeholder, spelling))
    }

    /// Replaces each declared spelling by what `new` returns, given the spelling and its placeholder. `$USER` is not
    /// replaced within `$USERNAME`.
    fn replaced(&self, mut rest: &str, new: impl Fn(&str, &str) -> String) -> String {
        let mut text = String::new();
        while let Some((before, marked)) = rest.find(MARKS).map(|at| rest.split_at(at)) {
            let found = self.0.iter().find_map(|(spelling, placeholder)| {
                let after = marked.strip_prefix(spelling)?;
                let is_whole = !(spelling.ends_with(is_name) && after.starts_with(is_name));
                is_whole.then(|| (new(spelling, placeholder), after))
            });
            let (mark, after_mark) = marked.split_at(1);
            let (piece, after) = found.unwrap_or((mark.to_owned(), after_mark));
            text.extend([before, &piece]);
            rest = after;
        }
        text + rest
    }
}

/// Returns the placeholder that a spelling means, such as `<CO_PASS>` for `${CO_PASS}`. Returns `None` for a plain name
/// such as `user`, for a wildcard such as `[=user]`, and unless the name begins with a letter.
pub(super) fn placeholder_for(spelling: &str) -> Option<String> {
    let name = spelling.strip_prefix(MARKS)?.trim_matches(|it| !is_name(it));
    let name = name.replace(|it| !is_name(it) && !" -.".contains(it), "_");
    (name.starts_with(char::is_alphabetic) && literal(spelling) == spelling).then(|| format!("<{name}>"))
}

fn is_name(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}
