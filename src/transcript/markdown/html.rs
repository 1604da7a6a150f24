//! Turns a line of Markdown or HTML into roughly the text that a browser shows, without tags, entities, escapes or
//! emphasis. That text is searched for commands that a reader would see outside code blocks.

/// The tags after which a browser begins a new line.
const LINE_TAGS: &str = "blockquote br dd details div dt h1 h2 h3 h4 h5 h6 li p pre summary table td th";

/// The tags that may format a part of a command. Within a command, any other word in angle brackets is a placeholder,
/// such as `<user>`.
const INLINE_TAGS: &str = "a b code em font i kbd mark s samp small span strong sub sup tt u var wbr";

const ENTITIES: [(&str, &str); 6] =
    [("&gt;", ">"), ("&#62;", ">"), ("&#x3e;", ">"), ("&#x3E;", ">"), ("&lt;", "<"), ("&nbsp;", " ")];

/// What a line of text is part of.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Context {
    #[default]
    Text,
    Preformatted,
    Heading,
    Table,
}

/// Renders consecutive lines, and remembers the tags that are open.
#[derive(Default)]
pub(super) struct Renderer {
    pub(super) is_in_pre: bool,
    is_in_heading: bool,
    is_in_table: bool,
}

impl Renderer {
    /// Returns the lines that a browser shows for one line of the page, each with its context. There are several if the
    /// line has a tag such as `<br>`. `outer` is the context that Markdown gives the line, which open tags override.
    pub(super) fn render(&mut self, line: &str, outer: Context) -> Vec<(String, Context)> {
        let mut lines = Vec::new();
        let mut pieces = line.split('<');
        let mut text = pieces.next().unwrap_or_default().to_owned();

        for piece in pieces {
            let is_tag =
                |(tag, _): &(&str, &str)| tag.starts_with(|it: char| it.is_ascii_alphabetic() || it == '/');
            let Some((tag, rest)) = piece.split_once('>').filter(is_tag) else {
                text.extend(["<", piece]);
                continue;
            };

            let name =
                tag.trim_start_matches('/').split([' ', '/']).next().unwrap_or_default().to_ascii_lowercase();
            let is_among = |tags: &str| tags.split(' ').any(|known| name == known);
            // After a backtick, the tag is in inline code, which only mentions it.
            if is_among(LINE_TAGS) && !text.ends_with('`') {
                lines.push((plain(&std::mem::take(&mut text)), self.context(outer)));
                self.track_tag(&name, !tag.starts_with('/'));
            } else if text.contains(['>', ';'])
                && !is_among(INLINE_TAGS)
                && !tag.contains('=')
                && !tag.starts_with('/')
            {
                // The text so far may have a prompt, which ends with `>` or `&gt;`, so keep this as a placeholder.
                text.extend(["<", tag, ">"]);
            }
            text.push_str(rest);
        }

        lines.push((plain(&text), self.context(outer)));
        lines
    }

    fn track_tag(&mut self, tag: &str, is_opening: bool) {
        match tag {
            "pre" => self.is_in_pre = is_opening,
            "table" | "td" | "th" => self.is_in_table = is_opening,
            "h1" | "h2" | "h3" | "h4" | "h5" | "h6" => self.is_in_heading = is_opening,
            _ => {}
        }
    }

    fn context(&self, outer: Context) -> Context {
        match self {
            Self { is_in_pre: true, .. } => Context::Preformatted,
            Self { is_in_heading: true, .. } => Context::Heading,
            Self { is_in_table: true, .. } => Context::Table,
            _ => outer,
        }
    }
}

/// Removes Markdown's backslashes and emphasis, and decodes the [`ENTITIES`].
fn plain(text: &str) -> String {
    let mut text = text.replace(['\\', '*'], "");
    if text.contains('&') {
        for (entity, character) in ENTITIES {
            text = text.replace(entity, character);
        }
    }
    text.trim_matches('_').to_owned()
}
