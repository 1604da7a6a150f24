//! Password masking for reports, which may quote any line of a file, including one that cannot be parsed.

use std::collections::HashSet;

use super::line::{answer, command, is_password_prompt, redacted, tool_of, without_margin};
use crate::shell::masked;

/// The mask has a fixed length, so that it does not reveal the password's.
const STARS: &str = "********";

/// The minimum length of a password that an HSM accepts.
const SHORTEST: usize = 7;

/// The passwords of one file.
pub(super) struct Mask(HashSet<String>);

impl Mask {
    pub(super) fn of(transcript: &str) -> Self {
        let mut passwords = HashSet::new();
        let mut public = HashSet::new();
        let mut suspects = Vec::new();
        for line in transcript.lines() {
            let hidden = hidden(line);
            let words = differing(line, &hidden);
            let typed = answer(line).filter(|(prompt, _)| is_password_prompt(prompt));
            passwords.extend(typed.into_iter().flat_map(|(_, typed)| typed.split(is_separator)));
            let Some((prompt, typed)) = command(without_margin(line)) else {
                passwords.extend(words);
                continue;
            };
            passwords.extend(differing(typed, &tool_of(prompt).redact()(typed)));
            public.extend(typed.split(is_separator).filter(|word| !words.contains(word)));
            suspects.extend(words);
        }
        // Any word of an invalid line may be its password, unless another command shows that it is a name.
        passwords.extend(suspects.into_iter().filter(|word| !public.contains(word)));
        // The factory default is public, and also an ordinary word.
        passwords.retain(|word| word.len() >= SHORTEST && *word != "password");
        Self(passwords.into_iter().map(str::to_owned).collect())
    }

    /// Returns a line without the file's passwords, and without whatever stands where a command has one.
    pub(super) fn line(&self, line: &str) -> String {
        let mask = |piece: &str| {
            let word = piece.trim_end_matches(is_separator);
            // Stars that the line already had, such as a banner's frame, keep their length.
            let stars = word.find('*').filter(|_| !line.contains(word)).and_then(|start| word.get(start..));
            match self.0.get(word).map(String::as_str).or(stars) {
                Some(secret) => piece.replacen(secret, STARS, 1),
                None => piece.to_owned(),
            }
        };
        hidden(line).split_inclusive(is_separator).map(mask).collect()
    }
}

fn is_separator(character: char) -> bool {
    character.is_whitespace() || matches!(character, '"' | '\'' | '=')
}

/// Returns the words that masking has removed from a line, and the passwords within them: what follows `-p` in
/// `-psecret`, and the colon in `alice:secret`.
fn differing<'l>(line: &'l str, hidden: &str) -> Vec<&'l str> {
    if line == hidden {
        return Vec::new();
    }
    let shown: HashSet<&str> = hidden.split(is_separator).collect();
    let words = line.split(is_separator).filter(|word| !shown.contains(word));
    let within =
        |word: &'l str| [Some(word), word.strip_prefix("-p"), word.split_once(':').map(|(_, it)| it)];
    words.flat_map(within).flatten().collect()
}

fn hidden(line: &str) -> String {
    let line = match line.split_at(line.len().saturating_sub(without_margin(line).len())) {
        _ if answer(line).is_some() => masked(line),
        (indent, text) if command(text).is_some() => indent.to_owned() + &masked(&redacted(text)),
        _ => masked(&redacted(line)),
    };
    // The prompt for a password may be indented, or follow other text.
    let prompt = ["nter password:", "new password:", "Confirm password:"].into_iter().find_map(|prompt| {
        let (before, typed) = line.split_once(prompt)?;
        (!typed.trim().is_empty()).then(|| format!("{before}{prompt} {STARS}"))
    });
    prompt.unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use super::Mask;

    #[test]
    fn passwords_are_masked_in_every_position() {
        let mask = Mask::of("aws-cloudhsm>loginHSM CO admin officer123\nEnter password: typed1234\n");
        for line in [
            "aws-cloudhsm>createUser CU alice secret123",
            "cloudhsm>loginHSM CO admin secret123",
            "  aws-cloudhsm>createUsr CU alice secret123",
            "Command:  loginHSM -u CU -s alice -p secret123",
            "$ key_mgmt_util singlecmd loginHSM -u CU -s alice -p secret123 findKey",
            "aws-cloudhsm > login --username a --pasword secret123",
            "> --password=secret123",
            "# was: changePswd CU alice secret123",
            "#! setup user create --username a --role admin --password 'secret123'",
            "#! stup createUser CU alice secret123",
            "#!setup loginHSM admin secret123",
            "Confirm password:secret123",
            "  Enter password: secret123",
            "error: unexpected argument 'officer123' found",
            "typed1234",
        ] {
            let shown = mask.line(line);
            assert!(!shown.contains("123"), "{shown}");
        }
        for line in [
            "loginHSM success on server 0(127.0.1.1)",
            "         1\t\tCO\t\tadmin                           \t NO               0\t\t  NO",
            "Changing password for admin(PRECO) on 2 nodes",
            "****************************************************************",
            "aws-cloudhsm>deleteUser CU alice",
            "loginHSM CO admin -hpswd",
        ] {
            assert_eq!(mask.line(line), line);
        }
    }
}
