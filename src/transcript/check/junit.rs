//! The results of `check` as JUnit XML, which CI services display.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};

use super::case::Case;
use super::verdict::Verdict;
use crate::transcript::Kind;
use crate::transcript::text_file::{TextFile, is_markdown};
use crate::ui;

const SUITE: &str = "transcripts";

/// The number of bytes at the start of a file by which an earlier report is recognized.
const HEAD_LENGTH: u64 = 1024;

/// Writes the report, and creates its directory. If the path names any other file than a report, keeps a copy of it.
pub(crate) fn write(path: &Path, cases: &[Case], time: Duration) -> Result<(), files::ReadError> {
    if is_standard_output(path) {
        return report(cases, time).and_then(|xml| ui::write_stdout(&xml)).map_err(files::unreadable(path));
    }
    replace_file(path, cases, time).map_err(files::unreadable(path))
}

fn replace_file(path: &Path, cases: &[Case], time: Duration) -> io::Result<()> {
    create_directory(path)?;
    let xml = report(cases, time)?;
    if replaces_file(path) && !is_report(path) {
        keep_copy(path)?;
    }
    files::replace_report(path, &xml)
}

/// Keeps a copy of a file that is not empty, and warns the user.
fn keep_copy(path: &Path) -> io::Result<()> {
    if path.metadata()?.len() == 0 {
        return Ok(());
    }

    // A report may be written through any link, whereas `files::keep_copy` refuses a link that another user could have
    // placed. So pass the link's target.
    let file = if path.is_symlink() { path.canonicalize()? } else { path.to_owned() };
    let outcome = match files::keep_copy(&file)? {
        Some(copy) => format!("the previous file is kept as {}", copy.display()),
        None => "it is replaced, and no copy can be made beside it".to_owned(),
    };
    ui::report(&format!(
        "warning: {} is not a JUnit report, but --junit names it; {outcome}",
        file.display()
    ));
    Ok(())
}

/// Creates the directory for a report at this path.
pub(crate) fn create_directory(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)
}

pub(crate) fn is_standard_output(path: &Path) -> bool {
    path == Path::new("-")
}

/// Replaces the report of an earlier run, if there is one, with a preliminary report on `cases`.
pub(crate) fn supersede(path: &Path, cases: &[Case]) {
    if replaces_file(path) {
        // If this write fails, so will the write of the final report, which reports the error.
        let _ = write(path, cases, Duration::ZERO);
    }
}

/// If a report at this path would replace a file that must be kept, returns a description of that file. For example,
/// `--junit *.transcript` names the first test as the report. `inputs` are the files that this run reads.
pub(crate) fn would_destroy<'p>(
    path: &Path,
    mut inputs: impl Iterator<Item = &'p PathBuf>,
) -> Option<&'static str> {
    // Test for an earlier report first. It may have any name and quote a session, and so look like a transcript.
    if !replaces_file(path) || is_report(path) {
        None
    } else if files::is_store(path) {
        Some("a file of an HSM or of a backup")
    } else if inputs.any(|input| files::is_same(&input.to_string_lossy(), &path.to_string_lossy())) {
        Some("an input of this run")
    } else if is_markdown(path)
        || path.extension().is_some_and(|extension| extension == "transcript")
        || TextFile::peek(path).is_some_and(|file| file.runbook.is_some())
    {
        Some("a transcript or a Markdown page")
    } else {
        None
    }
}

/// Returns whether a report at this path would replace a script of commands.
pub(crate) fn is_script(path: &Path) -> bool {
    replaces_file(path) && TextFile::peek(path).is_some_and(|file| file.saved.kind() == Kind::Script)
}

/// Returns whether the path names an existing regular file, other than one to which an output stream is redirected.
fn replaces_file(path: &Path) -> bool {
    let is_output_stream =
        ["/dev/stdout", "/dev/stderr"].iter().any(|it| files::is_same(&path.to_string_lossy(), it));
    path.is_file() && !is_output_stream && !is_standard_output(path)
}

/// Returns whether a file begins like a JUnit report, which another program may have written or merged.
fn is_report(path: &Path) -> bool {
    let mut head = Vec::new();
    if files::open(path).and_then(|file| file.take(HEAD_LENGTH).read_to_end(&mut head)).is_err() {
        return false;
    }
    let head = files::decode_lossily(&head);
    let head = head.trim_start();
    // Only the root element counts, because a configuration such as `phpunit.xml` has `<testsuites>` further down.
    let root = head.split('<').skip(1).find(|tag| !tag.starts_with(['?', '!'])).unwrap_or_default();
    head.starts_with("<testsuite") || (head.starts_with("<?xml") && root.starts_with("testsuite"))
}

/// Returns the name of the element that explains a verdict.
fn problem_element(case: &Case) -> Option<&'static str> {
    match case.verdict {
        Verdict::Passed | Verdict::Updated => None,
        Verdict::NotUpdated | Verdict::Differs | Verdict::FailedAsSkipped => Some("failure"),
        Verdict::Skipped => Some("skipped"),
        // Not `skipped`, which CI services show as green.
        Verdict::Invalid | Verdict::Interrupted | Verdict::NotRun => Some("error"),
    }
}

fn report(cases: &[Case], time: Duration) -> io::Result<Vec<u8>> {
    let count = |kind| cases.iter().filter(|case| problem_element(case) == Some(kind)).count().to_string();
    let mut xml = Writer::new_with_indent(Vec::new(), ' ', 2);
    xml.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    xml.create_element("testsuite")
        .with_attribute(("name", SUITE))
        .with_attribute(("tests", cases.len().to_string().as_str()))
        .with_attribute(("failures", count("failure").as_str()))
        .with_attribute(("errors", count("error").as_str()))
        .with_attribute(("skipped", count("skipped").as_str()))
        .with_attribute(("time", seconds(time).as_str()))
        .write_inner_content(|xml| cases.iter().try_for_each(|case| write_case(xml, case)))?;
    Ok([xml.into_inner().as_slice(), b"\n"].concat())
}

fn write_case(xml: &mut Writer<Vec<u8>>, case: &Case) -> io::Result<()> {
    let name = valid_in_xml(&case.name);
    let line = case.line().unwrap_or(1).to_string();
    let time = seconds(case.time);
    let element = xml.create_element("testcase").with_attributes([
        ("classname", SUITE),
        ("name", &name),
        ("file", &name),
        ("line", &line),
        ("time", &time),
    ]);
    let Some(kind) = problem_element(case) else { return element.write_empty().map(drop) };
    let inner = |xml: &mut Writer<_>| {
        let element =
            xml.create_element(kind).with_attribute(("message", valid_in_xml(&case.message()).as_str()));
        element.write_text_content(BytesText::new(&valid_in_xml(&case.report()))).map(drop)
    };
    element.write_inner_content(inner).map(drop)
}

fn seconds(time: Duration) -> String {
    format!("{:.3}", time.as_secs_f64())
}

/// Returns the text with U+FFFD in place of characters that XML 1.0 cannot represent, not even escaped. These include
/// most control characters.
fn valid_in_xml(text: &str) -> String {
    let is_illegal =
        |it: char| (it.is_control() && !matches!(it, '\n' | '\t')) || matches!(it, '\u{fffe}' | '\u{ffff}');
    text.replace(is_illegal, "\u{fffd}")
}
