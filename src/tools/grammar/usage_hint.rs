//! Hints for a usage error whose cause is a space or a `#` in the line, and not a wrong argument.

use super::{Command, PROMPTED, UsageError};
use crate::ui::DASHES;

/// The flag that takes a password from an environment variable.
const FROM_VARIABLE: &str = "-env";

impl<A: ?Sized> Command<A> {
    /// Returns a hint if the arguments were refused because of a comment, as in `listUsers # verify`, or because of a
    /// password with a space, as in `createUser CU bob two words99`. `secret_word` is the hint's word for a password.
    ///
    /// The hint repeats no argument, because any argument may be part of a password.
    pub(crate) fn usage_hint(
        &self,
        arguments: &str,
        usage: &UsageError,
        secret_word: &str,
    ) -> Option<String> {
        if arguments.split_ascii_whitespace().any(|word| word == "#") {
            return Some("A comment needs a line of its own, so move it above the command.".to_owned());
        }
        if self.may_have_split_password(arguments, usage) {
            return Some(format!(
                "A {secret_word} with a space cannot be part of the command.\n\
                 Use {PROMPTED} to be asked for it, or {FROM_VARIABLE} NAME to read it from a variable."
            ));
        }
        None
    }

    /// Returns whether the error is about an extra word that may be the second half of a password.
    fn may_have_split_password(&self, arguments: &str, usage: &UsageError) -> bool {
        let Some(password) = self.secret() else { return false };
        // `genPBEKey` has a password, too, but lacks a flag that the hint names.
        if !password.choices().any(|choice| choice.flag == Some(FROM_VARIABLE)) {
            return false;
        }

        // The console only counts the words. `key_mgmt_util` knows which flag the extra word follows.
        if let UsageError::StrayAfter(flag) = usage {
            return *flag == password.flag;
        }
        // The console's first three arguments are the type, the name and the password. A flag among them, as in
        // `loginHSM -u CU -s alice -p secret`, is a more likely cause of the extra words than a space.
        let has_flag = arguments.split_ascii_whitespace().take(3).any(|word| word.starts_with(DASHES));
        *usage == UsageError::TooMany && !has_flag
    }
}
