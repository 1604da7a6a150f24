//! The results of `check` as JUnit XML, which CI services display.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};

/// One transcript.
pub(crate) struct Case {
    pub(crate) name: String,
    pub(crate) time: Duration,
    /// The diff, and the lines that were not run.
    pub(crate) failure: Option<String>,
}

const SUITE: &str = "transcripts";

/// Writes the report. An error that ended the run is a case of its own.
pub(crate) fn write(path: &Path, cases: &[Case], error: Option<&String>) -> Result<(), String> {
    let written = report(cases, error).and_then(|xml| fs::write(path, xml));
    written.map_err(|error| files::unreadable(path)(error).to_string())
}

fn report(cases: &[Case], error: Option<&String>) -> io::Result<Vec<u8>> {
    let failures = cases.iter().filter(|case| case.failure.is_some()).count();
    let errors = usize::from(error.is_some());
    let counts = [cases.len().saturating_add(errors), failures, errors].map(|count| count.to_string());
    let counts = ["tests", "failures", "errors"].into_iter().zip(counts.iter().map(String::as_str));
    let mut xml = Writer::new_with_indent(Vec::new(), ' ', 2);
    xml.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    xml.create_element("testsuite")
        .with_attribute(("name", SUITE))
        .with_attributes(counts)
        .write_inner_content(|xml| {
            for Case { name, time, failure } in cases {
                case(xml, name, *time, failure.as_ref().map(|text| ("failure", text)))?;
            }
            error.iter().try_for_each(|text| case(xml, "check", Duration::ZERO, Some(("error", text))))
        })?;
    Ok(xml.into_inner())
}

fn case(
    xml: &mut Writer<Vec<u8>>,
    name: &str,
    time: Duration,
    problem: Option<(&str, &String)>,
) -> io::Result<()> {
    let (name, time) = (allowed(name), format!("{:.3}", time.as_secs_f64()));
    let element = xml.create_element("testcase").with_attributes([
        ("classname", SUITE),
        ("name", &name),
        ("time", &time),
    ]);
    let Some((kind, text)) = problem else { return element.write_empty().map(drop) };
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
