//! What a comparison tolerates: the expected and the printed text go in, and one of them comes out in the other's form.
//!
//! This table is complete. Under [`Strictness::Exact`](crate::transcript::Strictness), only its first two rows apply.
//!
//! | Tolerated | In | By |
//! | --- | --- | --- |
//! | wildcards, and `[caution]` for the caution banner | any file | `Part::matches` |
//! | a random value of several lines for one wildcard | any file | [`random::with_joined_values`] |
//! | spacing, and the caution banner's wording | any file | `part::printed_parts` |
//! | blank lines, and notices from standard error or about a paste | any file | `Part::is_optional`, `Part::is_notice` |
//! | the firmware's release number | any file | [`release::without_release`] |
//! | the wording of repair advice | any file | [`advice::reworded`] |
//! | earlier help and messages; the width of `cloudhsm-cli`'s help | any file | [`earlier_wording::with_earlier_wording`] |
//! | the hints that this run gives a person, and retired ones | any file | [`hints::blanked`] |
//! | the labels and the fewer prompts that a person gets | any file | a second play, by `PlayedAs::Person` |
//! | a startup banner without its beginning, or none | a transcript | `banner::trim` |
//! | the same, and no last line | a page | `Form::may_omit_banner`, `Omissions::Beginning` |
//! | no output of a command that succeeds | a page | `evaluation::shows_nothing` |
//! | the lines for which `...` stands; no caution banner | a page | `Excerpt::alignment` |
//! | no `success on server` lines | a page | `Excerpt::omit_success_lines` |
//! | any address for an HSM's | a page | [`addresses::readdressed`] |
//! | `PCO` for user 1; any numbers of nodes that succeed | a page | `Variations::varied` |
//! | any text for a value that follows from a generated key | a page | [`random::Unrepeatable`] |
//! | any number for a token's seconds and node, and a key's encoded length | a page | [`random::Unrepeatable`] |
//! | any `key-length-bytes` of a private RSA key | a page | [`key_lengths::as_shown`] |
//! | any HSM ID | a page on a test cluster | [`random::Unrepeatable`] |
//! | any order of the handles of `findKey` and `findAllKeys` | a page | [`handles::in_shown_order`] |
//! | the typed IDs in the repair line of `shareKey` alone | a page | [`advice::with_typed_ids`] |
//! | no `-2fa` in the login of a repair | a page | [`advice::with_shown_logins`] |
//! | any text of help | a page | `Command::is_help` |

pub(crate) mod addresses;
pub(crate) mod advice;
pub(super) mod earlier_wording;
pub(super) mod handles;
pub(super) mod hints;
pub(super) mod key_lengths;
pub(crate) mod random;
pub(crate) mod release;
pub(super) mod variation;
