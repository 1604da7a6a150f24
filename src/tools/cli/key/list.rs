//! `key list`, which returns the matching keys one page at a time. The "token" that continues a listing is the number
//! of keys to skip.

use clap::Args;
use serde::Serialize;

use super::Condition;
use super::view::{KeyView, UserNames, label, reference, view};
use crate::tools::cli::response::{CliResult, success};
use crate::tools::cli::session::Session;

#[derive(Args)]
pub(super) struct List {
    /// Select keys by key-reference=0x… or attr.NAME=VALUE; all conditions must match
    #[arg(long, num_args = 0..)]
    filter: Vec<Condition>,
    /// Maximum number of keys to return
    #[arg(long, default_value_t = 10)]
    max_items: usize,
    /// Continue a listing from the next_token of the previous response
    #[arg(long)]
    starting_token: Option<usize>,
    /// Include the users and all attributes of each key
    #[arg(short, long)]
    verbose: bool,
}

#[derive(Serialize)]
struct Page {
    matched_keys: Vec<Row>,
    total_key_count: usize,
    returned_key_count: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    next_token: Option<String>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Row {
    Whole(Box<KeyView>),
    #[serde(rename_all = "kebab-case")]
    Short {
        key_reference: String,
        attributes: Label,
    },
}

#[derive(Serialize)]
struct Label {
    /// An admin does not see the label.
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<String>,
}

impl List {
    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        // A token key must be on `copies` HSMs to be used. If the cluster has fewer HSMs, even the listing fails.
        if session.cluster().members().len() < session.cluster().settings().copies {
            return Err(client::Error::Unavailable.into());
        }
        let (found, missed) = Condition::find(session, &self.filter)?;
        for (server, _) in missed.0 {
            session
                .console
                .advise(&format!("{server} does not answer, and may have keys that are not listed"));
        }

        let start = self.starting_token.unwrap_or_default();
        let verbose_names = if self.verbose { Some(UserNames::of(session)?) } else { None };
        let mut matched_keys = Vec::new();
        // Counts the keys that another client has deleted or unshared since the search. They get no row.
        let mut gone = 0;

        for key in found.iter().skip(start) {
            if matched_keys.len() == self.max_items {
                break;
            }
            let short =
                |label| Row::Short { key_reference: reference(key.handle), attributes: Label { label } };
            let row = match &verbose_names {
                _ if !session.is_crypto_user() => Some(short(None)),
                Some(names) => view(session, names, key)?.map(Box::new).map(Row::Whole),
                None => label(session, key)?.map(|label| short(Some(label))),
            };
            gone += usize::from(row.is_none());
            matched_keys.extend(row);
        }

        let returned = matched_keys.len();
        let end = start.saturating_add(matched_keys.len());
        let total = found.len() - gone;
        success(Page {
            matched_keys,
            total_key_count: total,
            returned_key_count: returned,
            next_token: (returned > 0 && end < total).then(|| end.to_string()),
        })
    }
}
