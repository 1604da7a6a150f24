//! The entry for this project's programs, tests and fuzzers. Any release may change it.
//!
//! This file lists items and not whole modules, so that the compiler finds the code that nothing uses.

pub mod programs {
    pub use crate::programs::{
        ALLOCATOR, Allocator, cloudhsm_cli, cloudhsm_client, cloudhsm_mgmt_util, configure, key_mgmt_util,
    };
    #[cfg(feature = "service")]
    pub use crate::programs::{configure_component, multicall};
}

pub mod ui {
    pub use crate::ui::{
        Audience, Completion, ConsoleInput, ConsoleOutput, EchoedBy, Event, Input, InputKind, InputStatus,
        Message, Place, Progress, Reply, Script,
    };
}

pub mod signing {
    pub use crate::signing::approval::{ApprovalFile, Approver, MAX_APPROVALS};
    pub use crate::signing::authdata::AuthData;
    pub use crate::signing::private_key::PrivateKeyPem;
    pub use crate::signing::public_key::parse as parse_public_key;
}

pub mod configure {
    pub use crate::configure::{Component, Files, HostPort, Update};
}

pub mod grammar {
    pub use crate::tools::grammar::{Argument, Command, CompletionData, Kind, Table};
}

pub mod cmu {
    pub use crate::tools::cmu::{
        COMMANDS, Caution, OnRefusal, Session, Unreachable, page, permission_lines, start_up,
    };
}

pub mod planner {
    pub use crate::tools::cmu::compare::{
        Deleting, Facts, Inventory, ListedMember, Membership, Name, Plan, Selection, Step, UnlistedMember,
        Wanted, plan, recall_requests,
    };
}

pub mod kmu {
    pub use crate::tools::kmu::{COMMANDS, page};
}

pub mod cli {
    pub use crate::tools::cli::Line;
}

pub mod runner {
    pub use crate::hsms::dev::DevCluster;
    pub use crate::hsms::{ClusterPlan, Site, Storage};
    pub use crate::runner::{OnError, Preparation, Runner, SessionOptions, Setup, run};
    pub use crate::tools::Tool;
}

pub mod transcript {
    pub use crate::transcript::{
        Player, SavedText, Stage, Strictness, UnplayedReason, diff, masked_passwords, replay_staged,
        typed_passwords, with_wildcards,
    };

    pub mod markdown {
        pub use crate::transcript::markdown::{as_shown, code_blocks, sessions, split_prompt};
    }
}

pub mod translate {
    pub use crate::translate::{Options, Translation};
}
