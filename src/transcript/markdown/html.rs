//! Roughly what a browser shows of a line: no tags, entities, escapes or emphasis.

/// The tags after which a browser begins a new line.
const LINE_TAGS: &str = "blockquote br dd details div dt h1 h2 h3 h4 h5 h6 li p pre summary table td th";

/// The tags that may stand within a command. There, any other word in angle brackets is a placeholder.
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
    /// Returns the lines that a browser makes of one, which Markdown has put into this context.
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
            // Inline code only mentions a tag.
            if is_among(LINE_TAGS) && !text.ends_with('`') {
                lines.push((plain(&std::mem::take(&mut text)), self.context(outer)));
                self.follow(&name, !tag.starts_with('/'));
            } else if text.contains(['>', ';'])
                && !is_among(INLINE_TAGS)
                && !tag.contains('=')
                && !tag.starts_with('/')
            {
                text.extend(["<", tag, ">"]);
            }
            text.push_str(rest);
        }

        lines.push((plain(&text), self.context(outer)));
        lines
    }

    fn follow(&mut self, tag: &str, is_opening: bool) {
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

fn plain(text: &str) -> String {
    let mut text = text.replace(['\\', '*'], "");
    if text.contains('&') {
        for (entity, character) in ENTITIES {
            text = text.replace(entity, character);
        }
    }
    text.trim_matches('_').to_owned()
}
