//! Parses one call of an old tool: its configuration file and its input lines.

use tree_sitter::Node;

use super::ShellScript;
use super::tree::{ancestors, children, lines, own_redirections, pipe_before, words};
use super::word::{in_here_document, word};
use crate::kmu::SingleCommand;
use crate::shell::Tool;
use crate::translate::source::{HereDocument, Session, ToolCall};
use crate::translate::variable::{has_variable, is_name_character, through_printf};

const UNSUPPORTED_EXPANSION: &str = "an expansion other than $NAME, ${NAME} or $1";
const UNSUPPORTED_INPUT: &str =
    "the commands do not come from a here-document, singlecmd, echo or printf: translate them separately";
const UNSUPPORTED_ARGUMENTS: &str = "an option, assignment or redirection that has no translation";

impl<'t> ShellScript<'t> {
    /// Parses a command that runs `tool`.
    pub(super) fn call(&self, command: Node<'t>, tool: Tool) -> Result<Session, &'static str> {
        let nodes = words(command);
        let redirections = own_redirections(command);
        let is_plain = |node: &Node<'_>| {
            node.child_by_field_name("argument").is_none()
                && node.children_by_field_name("destination", &mut node.walk()).count() < 2
        };
        if command.named_child_count() != nodes.len() || !redirections.iter().all(is_plain) {
            return Err(UNSUPPORTED_ARGUMENTS);
        }

        let values: Vec<String> = nodes
            .iter()
            .map(|node| word(self.text(*node)))
            .collect::<Option<_>>()
            .ok_or(UNSUPPORTED_EXPANSION)?;
        let has_sudo = values.first().is_some_and(|first| first == "sudo");
        let program = values.get(usize::from(has_sudo)).and_then(|program| self.resolved(program));
        program.ok_or("the path of the program varies")?;

        let arguments = values.get(if has_sudo { 2.. } else { 1.. }).unwrap_or_default();
        let single = arguments.iter().position(|word| word == "singlecmd" && tool == Tool::Keys);
        let (options, single) = arguments.split_at(single.unwrap_or(arguments.len()));
        let mut session = self.session(tool, options)?;

        let mut call = ToolCall { words: command.byte_range(), has_sudo, document: None };
        let inputs: Vec<_> = redirections
            .into_iter()
            .filter(|node| self.text(*node).trim_start_matches('0').starts_with('<'))
            .collect();
        match (single.split_first(), inputs.as_slice(), pipe_before(command)) {
            (Some((_, words)), [], None) => {
                for line in SingleCommand::parse(words).map_err(|_| UNSUPPORTED_ARGUMENTS)?.lines() {
                    session.type_line(*lines(command).start(), &line);
                    // `singlecmd` reads the answers to its prompts from the terminal.
                    session
                        .commands
                        .iter_mut()
                        .for_each(|item| item.inputs = vec!["*".to_owned(); item.prompts(tool)]);
                }
            }
            (None, [input], None) => call.document = Some(self.here_document(*input, &mut session)?),
            (None, [], Some(pipe)) => self.piped(pipe, &mut session, &mut call)?,
            _ => return Err(UNSUPPORTED_INPUT),
        }
        Ok(Session { call: Some(call), ..session })
    }

    fn session(&self, tool: Tool, options: &[String]) -> Result<Session, &'static str> {
        let is_yes = |word: &String| tool == Tool::Console && ["-y", "--yes"].contains(&word.as_str());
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
        let document = ancestors(pipe)
            .nth(2)
            .filter(|node| node.kind() == "heredoc_redirect" && pipe.prev_sibling().is_none());
        let end = document.unwrap_or(pipe).prev_sibling().ok_or(UNSUPPORTED_INPUT)?.end_byte();
        let producer = self.by_end.get(&end).ok_or(UNSUPPORTED_INPUT)?;

        let values: Vec<String> = words(*producer)
            .iter()
            .map(|node| word(self.text(*node)))
            .collect::<Option<_>>()
            .ok_or(UNSUPPORTED_EXPANSION)?;
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        let is_plain = pipe_before(*producer).is_none()
            && own_redirections(*producer).len() == usize::from(document.is_some());

        let typed = match (values.as_slice(), document) {
            _ if !is_plain => return Err(UNSUPPORTED_INPUT),
            (["cat"], Some(document)) => {
                call.document = Some(self.here_document(document, session)?);
                return Ok(());
            }
            (["echo", "-e", words @ ..], None) => through_printf(&words.join(" "), "%b").replace("\\n", "\n"),
            (["echo", words @ ..], None) if !words.iter().take(1).any(|word| word.starts_with('-')) => {
                words.join(" ")
            }
            (["printf", "%s\\n", lines @ ..], None) => {
                return Self::typed(&lines.join("\n"), *producer, session, call);
            }
            (["printf", format], None) if !format.contains('%') => {
                through_printf(format, "--").replace("\\n", "\n")
            }
            _ => return Err(UNSUPPORTED_INPUT),
        };

        if typed.contains('\\') {
            return Err("a backslash that echo or printf may interpret");
        }
        Self::typed(&typed, *producer, session, call)
    }

    fn typed(
        text: &str,
        producer: Node<'_>,
        session: &mut Session,
        call: &mut ToolCall,
    ) -> Result<(), &'static str> {
        text.lines().for_each(|line| session.type_line(*lines(producer).start(), line));
        call.words.start = producer.start_byte();
        Ok(())
    }

    fn here_document(&self, node: Node<'t>, session: &mut Session) -> Result<HereDocument, &'static str> {
        let (document, first) = self.extent(node).ok_or(UNSUPPORTED_INPUT)?;
        if !document.delimiter.chars().all(|character| is_name_character(character) || character == '!') {
            return Err("the delimiter of this here-document needs quotes");
        }
        let is_expanded = self.text.get(document.start.clone()) == Some(&document.delimiter);
        let strips_tabs = self.text(node).starts_with("<<-");
        for (number, line) in (first..).zip(self.text.get(document.body.clone()).unwrap_or_default().lines())
        {
            let line = if strips_tabs { line.trim_start_matches('\t') } else { line };
            let value = if is_expanded {
                in_here_document(line).ok_or(UNSUPPORTED_EXPANSION)?
            } else {
                line.to_owned()
            };
            let is_comment = line.trim_start().starts_with('#') && has_variable(&value);
            session.type_line(number, if is_comment { line } else { &value });
        }
        Ok(document)
    }

    /// Returns a here-document as a shell would delimit it, and the number of its first line. Returns `None` if
    /// tree-sitter disagrees, which happens because it ends a here-document at any line that starts with the delimiter.
    pub(super) fn extent(&self, node: Node<'t>) -> Option<(HereDocument, usize)> {
        let part = |kind: &str| children(node).into_iter().find(|child| child.kind() == kind);
        let start = part("heredoc_start")?;
        let body = part("heredoc_body")?;
        let end = part("heredoc_end")?;
        let delimiter = self.text(start).replace(['\'', '"', '\\'], "");
        let before = body.prev_sibling()?;
        let [first, last] = [*lines(before).end(), end.start_position().row];
        let line = |row: usize| self.text.get(*self.starts.get(row)?..)?.lines().next();
        let tabs: &[char] = if self.text(node).starts_with("<<-") { &['\t'] } else { &[] };
        let closing = (first..=last)
            .find(|row| line(*row).is_some_and(|line| line.trim_start_matches(tabs) == delimiter));
        let body = *self.starts.get(first)?..*self.starts.get(closing.filter(|row| *row == last)?)?;
        Some((HereDocument { start: start.byte_range(), delimiter, body }, first.saturating_add(1)))
    }
}
