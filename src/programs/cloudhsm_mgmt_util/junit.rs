//! The results of `check` as JUnit XML, which CI services display.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};

/// One transcript.
pub(super) struct Case {
    pub(super) name: String,
    pub(super) time: Duration,
    pub(super) problem: Option<Problem>,
}

/// Why a transcript did not pass.
pub(super) enum Problem {
    /// The diff, and the lines that were not run.
    Failure(String),
    /// The transcript could not be played.
    Error(String),
}

const SUITE: &str = "transcripts";

/// Writes the report.
pub(super) fn write(path: &Path, cases: &[Case]) -> Result<(), String> {
    let written = report(cases).and_then(|xml| fs::write(path, xml));
    written.map_err(|error| files::unreadable(path)(error).to_string())
}

fn report(cases: &[Case]) -> io::Result<Vec<u8>> {
    let failures = cases.iter().filter(|case| matches!(case.problem, Some(Problem::Failure(_)))).count();
    let errors = cases.iter().filter(|case| matches!(case.problem, Some(Problem::Error(_)))).count();
    let counts = [cases.len(), failures, errors].map(|count| count.to_string());
    let counts = ["tests", "failures", "errors"].into_iter().zip(counts.iter().map(String::as_str));
    let mut xml = Writer::new_with_indent(Vec::new(), ' ', 2);
    xml.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    xml.create_element("testsuite")
        .with_attribute(("name", SUITE))
        .with_attributes(counts)
        .write_inner_content(|xml| cases.iter().try_for_each(|it| case(xml, it)))?;
    Ok(xml.into_inner())
}

fn case(xml: &mut Writer<Vec<u8>>, Case { name, time, problem }: &Case) -> io::Result<()> {
    let name = allowed(name);
    let time = format!("{:.3}", time.as_secs_f64());
    let element = xml.create_element("testcase").with_attributes([
        ("classname", SUITE),
        ("name", &name),
        ("time", &time),
    ]);
    let (kind, text) = match problem {
        None => return element.write_empty().map(drop),
        Some(Problem::Failure(text)) => ("failure", text),
        Some(Problem::Error(text)) => ("error", text),
    };
    let inner = |xml: &mut Writer<_>| {
        xml.create_element(kind).write_text_content(BytesText::new(&allowed(text))).map(drop)
    };
    element.write_inner_content(inner).map(drop)
}

/// XML 1.0 cannot represent most control characters, not even escaped.
fn allowed(text: &str) -> String {
    let is_illegal =
        |it: char| (it.is_control() && !matches!(it, '\n' | '\t')) || matches!(it, '\u{fffe}' | '\u{ffff}');
    text.replace(is_illegal, "\u{fffd}")
}
