//! Parses one call of an old tool: its configuration file and its input lines.
//!
//! A call is a shell command that runs `cloudhsm_mgmt_util` or `key_mgmt_util`. Each error here is the reason, for the
//! user, why the call cannot be translated.

use tree_sitter::Node;

use super::ShellScript;
use super::tree::{ancestors, children, lines, own_redirections, pipe_before, words};
use super::word::{in_here_document, word};
use crate::tools::Tool;
use crate::tools::kmu::SingleCommand;
use crate::translate::source::{HereDocument, Session, ToolCall};
use crate::translate::variable::{
    LIKE_ECHO_E, LIKE_PRINTF_FORMAT, has_variable, is_name_character, through_printf,
};

const UNSUPPORTED_EXPANSION: &str = "an expansion other than $NAME, ${NAME} or $1";
const UNSUPPORTED_INPUT: &str =
    "the commands do not come from a here-document, singlecmd, echo or printf: translate them separately";
const UNSUPPORTED_ARGUMENTS: &str = "an option, assignment or redirection that has no translation";

fn without_backslash(text: String) -> Result<String, &'static str> {
    if text.contains('\\') { Err("a backslash that echo or printf may interpret") } else { Ok(text) }
}

impl<'t> ShellScript<'t> {
    /// Parses a command that runs `tool`.
    pub(super) fn call(&self, command: Node<'t>, tool: Tool) -> Result<Session, &'static str> {
        let nodes = words(command);
        let redirections = own_redirections(command);
        // In `tool >log argument`, tree-sitter's grammar makes `argument` a child of the redirection. It would be
        // missing from `nodes`, so such a call is rejected.
        let hides_no_argument = |node: &Node<'_>| {
            node.child_by_field_name("argument").is_none()
                && node.children_by_field_name("destination", &mut node.walk()).count() < 2
        };
        // A command can have children other than its words, such as the assignment in `NAME=value tool`.
        let has_only_words = command.named_child_count() == nodes.len();
        if !has_only_words || !redirections.iter().all(hides_no_argument) {
            return Err(UNSUPPORTED_ARGUMENTS);
        }

        let values = self.values(&nodes)?;
        let has_sudo = values.first().is_some_and(|first| first == "sudo");
        let program_at = usize::from(has_sudo);
        let program = values.get(program_at).and_then(|program| self.resolved(program));
        if program.is_none() {
            return Err("the path of the program varies");
        }

        let arguments = values.get(program_at.saturating_add(1)..).unwrap_or_default();
        // `key_mgmt_util singlecmd …` takes its commands from the remaining arguments.
        let singlecmd_at = arguments.iter().position(|word| word == "singlecmd" && tool == Tool::Kmu);
        let (options, singlecmd) = arguments.split_at(singlecmd_at.unwrap_or(arguments.len()));
        let mut session = self.session(tool, options)?;

        let mut call = ToolCall { words: command.byte_range(), has_sudo, document: None };
        // A redirection of standard input begins with `<` or `0<`.
        let stdin_redirections: Vec<_> = redirections
            .into_iter()
            .filter(|node| self.text(*node).trim_start_matches('0').starts_with('<'))
            .collect();
        // The commands must come from exactly one place: `singlecmd`, a here-document, or a pipe.
        match (singlecmd.split_first(), stdin_redirections.as_slice(), pipe_before(command)) {
            (Some((_, words)), [], None) => {
                for line in SingleCommand::parse(words).map_err(|_| UNSUPPORTED_ARGUMENTS)?.lines() {
                    session.type_line(*lines(command).start(), &line);
                    // `singlecmd` reads the answers to its prompts from the terminal. The script does not contain them,
                    // so each is recorded as `*`, like a hidden password in a saved session.
                    session
                        .commands
                        .iter_mut()
                        .for_each(|item| item.inputs = vec!["*".to_owned(); item.input_count(tool)]);
                }
            }
            (None, [input], None) => call.document = Some(self.here_document(*input, &mut session)?),
            (None, [], Some(pipe)) => self.piped(pipe, &mut session, &mut call)?,
            _ => return Err(UNSUPPORTED_INPUT),
        }
        Ok(Session { call: Some(call), ..session })
    }

    /// Evaluates the words of a command.
    fn values(&self, words: &[Node<'t>]) -> Result<Vec<String>, &'static str> {
        words.iter().map(|node| word(self.text(*node)).ok_or(UNSUPPORTED_EXPANSION)).collect()
    }

    /// Returns a session without commands, for a call with these arguments.
    fn session(&self, tool: Tool, options: &[String]) -> Result<Session, &'static str> {
        let is_yes = |word: &String| tool == Tool::Cmu && ["-y", "--yes"].contains(&word.as_str());
        // `key_mgmt_util` ignores the words `Cfm3Util` and `Cfm2Util` before `singlecmd`.
        let is_config = |word: &&String| !is_yes(word) && !["Cfm3Util", "Cfm2Util"].contains(&word.as_str());
        let config = match options.iter().filter(is_config).collect::<Vec<_>>().as_slice() {
            [] => None,
            [config] if !config.starts_with('-') => Some(
                self.resolved(config).ok_or("the configuration file varies, so the cluster is not known")?,
            ),
            _ => return Err(UNSUPPORTED_ARGUMENTS),
        };
        Ok(Session { is_confirmed: options.iter().any(is_yes), ..Session::new(tool, config.as_deref()) })
    }

    /// Parses the input of `cat <<END | tool`, `echo … | tool` or `printf … | tool`.
    fn piped(&self, pipe: Node<'t>, session: &mut Session, call: &mut ToolCall) -> Result<(), &'static str> {
        // In `cat <<END | tool`, the `|` begins a pipeline that the grammar nests in the here-document's node. So that
        // node is the grandparent of the `|`.
        let document = ancestors(pipe)
            .nth(2)
            .filter(|node| node.kind() == "heredoc_redirect" && pipe.prev_sibling().is_none());
        // The producer is the command whose output goes into the pipe.
        let end = document.unwrap_or(pipe).prev_sibling().ok_or(UNSUPPORTED_INPUT)?.end_byte();
        let producer = self.commands_by_end.get(&end).ok_or(UNSUPPORTED_INPUT)?;

        let values = self.values(&words(*producer))?;
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        // The only redirection that the producer may have is its here-document.
        let has_other_input_or_output = pipe_before(*producer).is_some()
            || own_redirections(*producer).len() != usize::from(document.is_some());

        // `echo -e` and a `printf` format also interpret the backslashes in a variable's value. `through_printf` makes
        // the new script do the same: the `$PIN` in `echo -e "… $PIN"` becomes `$(printf %b "$PIN")`.
        let typed = match (values.as_slice(), document) {
            _ if has_other_input_or_output => return Err(UNSUPPORTED_INPUT),
            (["cat"], Some(document)) => {
                call.document = Some(self.here_document(document, session)?);
                return Ok(());
            }
            (["echo", "-e", words @ ..], None) => {
                without_backslash(through_printf(&words.join(" "), LIKE_ECHO_E).replace("\\n", "\n"))?
            }
            (["echo", words @ ..], None) if words.first().is_none_or(|word| !word.starts_with('-')) => {
                without_backslash(words.join(" "))?
            }
            // printf interprets backslashes only in its format, and not in the arguments of `%s`.
            (["printf", "%s\\n", lines @ ..], None) => lines.join("\n"),
            (["printf", format], None) if !format.contains('%') => {
                without_backslash(through_printf(format, LIKE_PRINTF_FORMAT).replace("\\n", "\n"))?
            }
            _ => return Err(UNSUPPORTED_INPUT),
        };

        typed.lines().for_each(|line| session.type_line(*lines(*producer).start(), line));
        // The translation replaces the producer, too, so the call's range is extended to include it.
        call.words.start = producer.start_byte();
        Ok(())
    }

    /// Types the lines of a here-document into the session, and returns where the document is.
    fn here_document(&self, node: Node<'t>, session: &mut Session) -> Result<HereDocument, &'static str> {
        let (document, first_line) = self.here_document_extent(node).ok_or(UNSUPPORTED_INPUT)?;
        // The translation writes the delimiter without quotes, so that the shell expands the password variables.
        if !document.delimiter.chars().all(|character| is_name_character(character) || character == '!') {
            return Err("the delimiter of this here-document needs quotes");
        }
        // The shell expands variables only if the delimiter has no quotes.
        let is_expanded = self.text.get(document.start.clone()) == Some(&document.delimiter);
        let strips_tabs = self.text(node).starts_with("<<-");
        for (number, line) in
            (first_line..).zip(self.text.get(document.body.clone()).unwrap_or_default().lines())
        {
            let line = if strips_tabs { line.trim_start_matches('\t') } else { line };
            let value = if is_expanded {
                in_here_document(line).ok_or(UNSUPPORTED_EXPANSION)?
            } else {
                line.to_owned()
            };
            // A comment is kept as it is written, with its variables unexpanded.
            let is_comment = line.trim_start().starts_with('#') && has_variable(&value);
            session.type_line(number, if is_comment { line } else { &value });
        }
        Ok(document)
    }

    /// Returns a here-document as a shell would delimit it, and the number of its first line. Returns `None` if
    /// tree-sitter disagrees, which happens because it ends a here-document at any line that starts with the delimiter.
    pub(super) fn here_document_extent(&self, node: Node<'t>) -> Option<(HereDocument, usize)> {
        let part = |kind: &str| children(node).into_iter().find(|child| child.kind() == kind);
        let start = part("heredoc_start")?;
        let body = part("heredoc_body")?;
        let end = part("heredoc_end")?;
        let delimiter = self.text(start).replace(['\'', '"', '\\'], "");
        // tree-sitter's rows count from 0, and lines from 1. If `<<END` is on line 3, the body begins on line 4, which
        // is row 3.
        let first_row = *lines(body.prev_sibling()?).end();
        let end_row = end.start_position().row;
        let line = |row: usize| self.text.get(*self.line_starts.get(row)?..)?.lines().next();
        let tabs: &[char] = if self.text(node).starts_with("<<-") { &['\t'] } else { &[] };
        let end_row_for_shell = (first_row..=end_row)
            .find(|row| line(*row).is_some_and(|line| line.trim_start_matches(tabs) == delimiter));
        if end_row_for_shell != Some(end_row) {
            return None;
        }
        let body = *self.line_starts.get(first_row)?..*self.line_starts.get(end_row)?;
        Some((HereDocument { start: start.byte_range(), delimiter, body }, first_row.saturating_add(1)))
    }
}
