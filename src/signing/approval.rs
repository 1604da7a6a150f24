//! The approval file, which lists the approvers of a file of quorum tokens and the paths of their signatures.
//!
//! ```text
//! Multi Token File Path = officer1.token;
//! Token File Path = ;
//! Number of Approvals = 1;
//! Approver Type = 2; # 2 for CO, 1 for CU
//! Approver Name = officer1;
//! Approval File = officer1.token.sig1;
//! ```
//!
//! A line that starts with one of these names, after optional whitespace, is an entry. Every other line is a comment.
//! The value follows any spaces, colons and equals signs, and ends at a semicolon or at the end of the line. The token
//! file is named by `Multi Token File Path`, or by `Token File Path` if the former is empty. Both lines must be
//! present. Paths are relative to the working directory.

use super::signature_file::{self, SignatureFileError};
use super::token_file::{self, ReadTokensError};
use files::{AccessError, read_text};
use protocol::quorum::ApproveToken;
use protocol::user::UserType;

/// The maximum number of approvers in a file, as in AWS's `cloudhsm_mgmt_util` (CMU).
pub const MAX_APPROVALS: usize = 20;

/// The maximum size of an approval file, in bytes.
pub(crate) const MAX_FILE: u64 = 64 * 1024;

/// The contents of an approval file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApprovalFile {
    /// The path of the token file.
    pub token_file: String,
    /// The approvers, in file order.
    pub approvers: Vec<Approver>,
}

/// One approver's entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Approver {
    /// The user's type, which is CO or CU.
    pub user_type: UserType,
    /// The user's name, which is case-insensitive.
    pub name: String,
    /// The path of the signature file.
    pub file: String,
}

/// An approval file, together with the contents of the files that it names.
pub(crate) struct Approvals {
    /// The path of the token file.
    pub token_file: String,
    /// The contents of the token file, which the approvers have signed.
    pub tokens: Vec<u8>,
    /// The approvers and their signatures.
    pub signed: Vec<(Approver, Vec<u8>)>,
}

/// An error in loading approvals. The caller adds the approval file's path. Some messages match those of AWS's CMU.
#[derive(Debug, thiserror::Error)]
pub enum ApprovalError {
    #[error("Failed to open file: {0}")]
    Unreadable(#[from] AccessError),
    #[error("the line {0:?} is missing")]
    LineMissing(&'static str),
    #[error("no token file is named")]
    NoTokenFile,
    #[error("Number of Approvals is not a number: {0:?}")]
    NotANumber(String),
    #[error("number of approvals in the file is more than {MAX_APPROVALS}")]
    TooMany,
    #[error("Failed to read Approver Details: Could only read {found}/{wanted} approvers info")]
    TooFewApprovers { found: usize, wanted: usize },
    #[error("Number of Approvals is {0}, but there are more approvers")]
    TooManyApprovers(usize),
    #[error("Invalid User Type {user_type} for {name}")]
    UserType { user_type: String, name: String },
    #[error("{0} approves twice")]
    Twice(String),
    #[error("failed to read token from {0}: {1}")]
    Token(String, ReadTokensError),
    #[error("failed to read approval from {path} of {name}: {reason}")]
    Signature { path: String, name: String, reason: SignatureFileError },
}

const MULTI: &str = "Multi Token File Path";
const SINGLE: &str = "Token File Path";
const NUMBER: &str = "Number of Approvals";
const TYPE: &str = "Approver Type";
const NAME: &str = "Approver Name";
const FILE: &str = "Approval File";

impl Approvals {
    /// Returns the requests that submit the approvals, in order.
    #[must_use]
    pub(crate) fn requests(&self) -> Vec<ApproveToken> {
        let request = |(approver, signature): &(Approver, Vec<u8>)| ApproveToken {
            tokens: self.tokens.clone(),
            user_type: approver.user_type,
            name: approver.name.clone(),
            signature: signature.clone(),
        };
        self.signed.iter().map(request).collect()
    }

    /// Reads an approval file, the tokens and all signatures.
    ///
    /// # Errors
    ///
    /// Returns the first error, which names the file or the approver concerned.
    pub(crate) fn load(path: &str) -> Result<Self, ApprovalError> {
        let ApprovalFile { token_file, approvers } = ApprovalFile::load(path)?;
        let tokens = token_file::load(&token_file)
            .map_err(|reason| ApprovalError::Token(token_file.clone(), reason))?;
        let signed = approvers.into_iter().map(|approver| match signature_file::load(&approver.file) {
            Ok(signature) => Ok((approver, signature)),
            Err(reason) => Err(ApprovalError::Signature { path: approver.file, name: approver.name, reason }),
        });
        Ok(Self { token_file, tokens, signed: signed.collect::<Result<_, _>>()? })
    }
}

impl ApprovalFile {
    /// Reads an approval file, but not the files that it names.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or incomplete.
    pub fn load(path: &str) -> Result<Self, ApprovalError> {
        Self::parse(&read_text(path, MAX_FILE).map_err(ApprovalError::Unreadable)?)
    }

    /// Parses a file's text.
    ///
    /// # Errors
    ///
    /// Fails if the file is incomplete.
    pub fn parse(text: &str) -> Result<Self, ApprovalError> {
        let value_of = |key| files::lines(text).find_map(|line| value(line, key));
        let multi = value_of(MULTI).ok_or(ApprovalError::LineMissing(MULTI))?;
        let single = value_of(SINGLE).ok_or(ApprovalError::LineMissing(SINGLE))?;
        let token_file = if multi.is_empty() { single } else { multi };
        if token_file.is_empty() {
            return Err(ApprovalError::NoTokenFile);
        }
        let number = value_of(NUMBER).ok_or(ApprovalError::LineMissing(NUMBER))?;
        let wanted = number.parse().map_err(|_| ApprovalError::NotANumber(number.to_owned()))?;
        if wanted > MAX_APPROVALS {
            return Err(ApprovalError::TooMany);
        }
        let approvers = parse_approvers(text, wanted)?;
        for (at, approver) in approvers.iter().enumerate() {
            if approvers.iter().take(at).any(|earlier| earlier.is_same_user(approver)) {
                return Err(ApprovalError::Twice(approver.name.clone()));
            }
        }
        Ok(Self { token_file: token_file.to_owned(), approvers })
    }

    /// Appends an approver to a file's text, and updates the number of approvals. If the approver is already listed,
    /// only the path of that approver's signature changes. The rest of the text is kept, and new lines end like the
    /// first line.
    ///
    /// # Errors
    ///
    /// Fails if the file is incomplete.
    pub fn with_approver(text: &str, approver: &Approver) -> Result<String, ApprovalError> {
        let Self { approvers, .. } = Self::parse(text)?;
        if let Some(position) = approvers.iter().position(|earlier| earlier.is_same_user(approver)) {
            return Ok(with_value(text, FILE, position, &approver.file));
        }

        let count = approvers.len().saturating_add(1);
        let mut text = with_value(text, NUMBER, 0, &count.to_string());
        let ending = files::lines_with_endings(&text).next().map_or("\n", |(_, ending)| ending);
        if !text.ends_with(['\n', '\r']) {
            text.push_str(ending);
        }
        Ok(text + &format_entry(count, approver).replace('\n', ending))
    }

    /// Formats the file as the CloudHSM guide does.
    #[must_use]
    pub fn to_text(&self) -> String {
        let mut text = format!(
            "{MULTI} = {0};\n{SINGLE} = ;\n\n# Total number of approvals\n{NUMBER} = {1};\n",
            self.token_file,
            self.approvers.len()
        );
        for (number, approver) in (1_usize..).zip(&self.approvers) {
            text.push_str(&format_entry(number, approver));
        }
        text
    }
}

impl Approver {
    /// Returns whether both entries name the same user.
    #[must_use]
    pub fn is_same_user(&self, other: &Self) -> bool {
        self.user_type == other.user_type && self.name.eq_ignore_ascii_case(&other.name)
    }
}

/// Formats the entry of one approver. `number` is the approver's position in the file, from 1.
fn format_entry(number: usize, Approver { user_type, name, file }: &Approver) -> String {
    let code = type_code(*user_type);
    format!(
        "\n# Approver {number}\n{TYPE} = {code}; # 2 for CO, 1 for CU\n{NAME} = {name};\n{FILE} = {file};\n"
    )
}

/// Returns the file's code for a user type. Only COs and CUs can approve, so the other types have no code of their own.
fn type_code(user_type: UserType) -> u8 {
    match user_type {
        UserType::Cu => 1,
        UserType::Co | UserType::Au | UserType::PreCo | UserType::Unknown => 2,
    }
}

/// Returns the text with a new value in one of the lines that have this key. `position` selects that line, from 0.
fn with_value(text: &str, key: &str, position: usize, new: &str) -> String {
    let mut positions = 0..;
    let mut updated = String::new();
    for (line, ending) in files::lines_with_endings(text) {
        match split_at_value(line, key) {
            Some([before, _, after]) if positions.next() == Some(position) => {
                updated.extend([before, new, after]);
            }
            Some(_) | None => updated.push_str(line),
        }
        updated.push_str(ending);
    }
    updated
}

/// Returns the value of a line, if the line begins with this key.
fn value<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    split_at_value(line, key).map(|[_, value, _]| value)
}

/// Splits a line that begins with this key into the text before its value, the value, and the text after the value.
fn split_at_value<'a>(line: &'a str, key: &str) -> Option<[&'a str; 3]> {
    let rest = line.trim_start().strip_prefix(key)?.trim_start_matches([' ', '\t', ':', '=']);
    let value = rest.split(';').next().unwrap_or(rest).trim_end();
    Some([line.strip_suffix(rest)?, value, rest.strip_prefix(value)?])
}

/// The fields of an approver that have been read so far.
#[derive(Default)]
struct PartialApprover<'a> {
    user_type: Option<&'a str>,
    name: Option<&'a str>,
    file: Option<&'a str>,
}

/// Parses the approvers. Each has three lines, in any order.
fn parse_approvers(text: &str, wanted: usize) -> Result<Vec<Approver>, ApprovalError> {
    let mut approvers = Vec::new();
    let mut entry = PartialApprover::default();
    let too_few = |approvers: &[Approver]| ApprovalError::TooFewApprovers { found: approvers.len(), wanted };
    for line in files::lines(text) {
        for (key, field) in [(TYPE, &mut entry.user_type), (NAME, &mut entry.name), (FILE, &mut entry.file)] {
            let Some(value) = value(line, key) else { continue };
            // If the field already has a value, the next approver has begun before this one was complete.
            if value.is_empty() || field.replace(value).is_some() {
                return Err(too_few(&approvers));
            }
        }
        if let PartialApprover { user_type: Some(user_type), name: Some(name), file: Some(file) } = entry {
            approvers.push(approver(user_type, name, file)?);
            entry = PartialApprover::default();
        }
        if approvers.len() > wanted {
            return Err(ApprovalError::TooManyApprovers(wanted));
        }
    }
    let is_partial = entry.user_type.or(entry.name).or(entry.file).is_some();
    if is_partial || approvers.len() < wanted || approvers.is_empty() {
        return Err(too_few(&approvers));
    }
    Ok(approvers)
}

fn approver(user_type: &str, name: &str, file: &str) -> Result<Approver, ApprovalError> {
    let user_type = match user_type {
        "1" => UserType::Cu,
        "2" => UserType::Co,
        _ => {
            return Err(ApprovalError::UserType { user_type: user_type.to_owned(), name: name.to_owned() });
        }
    };
    Ok(Approver { user_type, name: name.to_owned(), file: file.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::ApprovalFile;

    /// The example from the CloudHSM guide.
    const GUIDE: &str = "\
# For \"Multi Token File Path\", type the path to the file that contains
# the token. You can type the same value for \"Token File Path\", but
# that's not required. The \"Token File Path\" line is required in any
# case, regardless of whether you type a value.
Multi Token File Path = officer1.token;
Token File Path = ;

# Total number of approvals
Number of Approvals = 2;

# Approver 1
# Type the approver's type, name, and the path to the file that
# contains the approver's signature.
Approver Type = 2; # 2 for CO, 1 for CU
Approver Name = officer1;
Approval File = officer1.token.sig1;

# Approver 2
# Type the approver's type, name, and the path to the file that
# contains the approver's signature.
Approver Type = 2; # 2 for CO, 1 for CU
Approver Name = officer2;
Approval File = officer1.token.sig2;
";

    #[test]
    fn the_example_from_the_guide_round_trips() {
        let read = ApprovalFile::parse(GUIDE).unwrap();
        assert_eq!(read.token_file, "officer1.token");
        let named: Vec<_> =
            read.approvers.iter().map(|approver| (&*approver.name, &*approver.file)).collect();
        assert_eq!(named, [("officer1", "officer1.token.sig1"), ("officer2", "officer1.token.sig2")]);
        assert_eq!(ApprovalFile::parse(&read.to_text()).unwrap(), read);
    }

    #[test]
    fn separators_and_line_order_may_vary() {
        let expected = ApprovalFile::parse(GUIDE).unwrap();
        for (from, to) in [
            ("Multi Token File Path = officer1.token;", "Multi Token File Path ;"),
            ("Token File Path = ;", "Token File Path = officer1.token;"),
            (" = ", " : "),
            (" = ", "="),
            ("\n", "\r\n"),
            ("\n", "\r"),
            ("\n", "\n\t "),
            ("officer2;", "officer2  ;"),
            ("officer2;", "officer2"),
        ] {
            let text = GUIDE.replace(from, to);
            // Without the multi token path, the other one is needed.
            let text = if from.starts_with("Multi") {
                text.replace("\nToken File Path = ;", "\nToken File Path = officer1.token;")
            } else {
                text
            };
            assert_eq!(ApprovalFile::parse(&text).unwrap(), expected, "{from:?} {to:?}");
        }

        let order = GUIDE.replace(
            "Approver Name = officer2;\nApproval File = officer1.token.sig2;\n",
            "Approval File = officer1.token.sig2;\nApprover Name = officer2;\n",
        );
        assert_eq!(ApprovalFile::parse(&order).unwrap(), expected);
    }

    #[test]
    fn an_incomplete_file_is_refused_with_the_reason() {
        for (from, to, expected) in [
            ("Multi Token", "Many Token", "the line \"Multi Token File Path\" is missing"),
            ("\nToken File Path = ;", "", "the line \"Token File Path\" is missing"),
            ("= officer1.token;", ";", "no token file is named"),
            ("Number of Approvals = 2;", "", "the line \"Number of Approvals\" is missing"),
            ("Approvals = 2", "Approvals = two", "Number of Approvals is not a number: \"two\""),
            ("Approvals = 2", "Approvals = 21", "number of approvals in the file is more than 20"),
            ("Approvals = 2", "Approvals = 1", "Number of Approvals is 1, but there are more approvers"),
            (
                "Approvals = 2",
                "Approvals = 3",
                "Failed to read Approver Details: Could only read 2/3 approvers info",
            ),
            (
                "Approval File = officer1.token.sig1;\n",
                "",
                "Failed to read Approver Details: Could only read 0/2 approvers info",
            ),
            (
                "Approver Name = officer2;",
                "Approver Name = ;",
                "Failed to read Approver Details: Could only read 1/2 approvers info",
            ),
            ("Type = 2; # 2", "Type = CO; # 2", "Invalid User Type CO for officer1"),
            ("officer2;", "Officer1;", "Officer1 approves twice"),
        ] {
            let error = ApprovalFile::parse(&GUIDE.replace(from, to)).unwrap_err();
            assert_eq!(error.to_string(), expected);
        }

        let nobody = "Multi Token File Path = x;\nToken File Path = ;\nNumber of Approvals = 0;\n";
        assert!(ApprovalFile::parse(nobody).unwrap_err().to_string().contains("0/0"));
    }
}
