//! The differences between expected and printed output that `check` tolerates. Most functions here take both texts, and
//! return one text rewritten in the form of the other, so that the two then compare equal.
//!
//! A transcript has whole sessions, whereas a Markdown [page](crate::transcript#terms) shows excerpts, perhaps from
//! another cluster. A *person* is a human at a terminal, whom the tools give more help than a program.
//!
//! This table is complete. Under [`Strictness::Exact`](crate::transcript::Strictness), only its first two rows apply to
//! a command's output.
//!
//! | Tolerated | In | By |
//! | --- | --- | --- |
//! | wildcards, and `[caution]` for the caution banner | any file | `Part::matches` |
//! | a random value of several lines for one wildcard | any file | [`random::with_joined_values`] |
//! | spacing, and the caution banner's wording | any file | `part::printed_parts` |
//! | blank lines, and notices from standard error or about a paste | any file | `Part::is_optional`, `Part::is_notice` |
//! | the firmware's release number | any file | [`release::without_release`] |
//! | any text of help | any file | `Evaluation::omits_help` |
//! | the width of a usage error of `cloudhsm-cli` | any file | `Comparison::as_worded` |
//! | the hints that this run would give a person | any file | [`hints::blanked`] |
//! | the key labels that only a person sees, and the prompts that a person is spared | any file | a second play, by `PlayedAs::Person` |
//! | the default cluster in the prompt of `cloudhsm-cli`, in place of the last one used | any file | `Player::read_command` |
//! | a startup banner without its beginning, or none | a transcript | `banner::trim` |
//! | the same, and a session without the tool's last line | a page | `Form::may_omit_banner`, `Omissions::Beginning` |
//! | any text above the startup banner | a transcript | `plain::read`, `banner::trim` |
//! | any text below the console's last line, up to the next input or directive | a transcript | `plain::read`, `Form::has_prose_below_goodbye` |
//! | no output of a command that succeeds | a page | `evaluation::shows_nothing` |
//! | the lines for which `...` stands; no caution banner | a page | `Excerpt::alignment` |
//! | no `success on server` lines | a page | `Excerpt::omit_success_lines` |
//! | any address in place of an HSM's address | a page | [`addresses::readdressed`] |
//! | `PCO` as the type of user 1; any `Node id` numbers, if all nodes succeed | a page | `Variations::varied` |
//! | any text for a value that is computed from a generated key | a page | [`random::Unrepeatable`] |
//! | any number for a quorum token's remaining seconds and node, and a key's encoded length | a page | [`random::Unrepeatable`] |
//! | any `key-length-bytes` of a private RSA key | a page | [`key_lengths::as_shown`] |
//! | any HSM ID | a page on a test cluster | [`random::Unrepeatable`] |
//! | any order of the handles of `findKey` and `findAllKeys` | a page | [`handles::in_shown_order`] |

pub(crate) mod addresses;
pub(super) mod handles;
pub(super) mod hints;
pub(super) mod key_lengths;
pub(crate) mod random;
pub(crate) mod release;
pub(super) mod variation;
