//! The string types of the API, with the patterns and lengths that AWS's service model prescribes.

use super::text::{ANY, Kind, Text};

/// Defines a [`Text`] type for each row, from its pattern and an optional range of lengths.
macro_rules! texts {
    ($($(#[$doc:meta])* $name:ident: $pattern:expr $(, $lengths:expr)?;)*) => {
        $($(#[$doc])* pub type $name = Text<kinds::$name>;)*

        /// The marker types that distinguish the kinds of [`Text`].
        pub mod kinds {
            use std::ops::RangeInclusive;

            use super::{ANY, Kind};

            $(
                $(#[$doc])*
                #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
                pub struct $name;

                impl Kind for $name {
                    const PATTERN: &'static str = $pattern;
                    $(const LENGTHS: RangeInclusive<usize> = $lengths;)?
                }
            )*
        }
    };
}

texts! {
    /// A backup's ID.
    BackupId: r"backup-[2-7a-zA-Z]{11,16}";
    /// A backup's ID or ARN.
    BackupArn: r"^(arn:aws(-(us-gov))?:cloudhsm:([a-z]{2}(-(gov|isob|iso))?-(east|west|north|south|central){1,2}-[0-9]{1}):[0-9]{12}:backup/)?backup-[2-7a-zA-Z]{11,16}";
    /// A number of days.
    BackupRetentionValue: r"[0-9]+", 1..=3;
    /// Certificates in PEM.
    Cert: r"[a-zA-Z0-9+-/=\s]*", 0..=20_000;
    /// The ARN of a backup, a cluster or an HSM.
    CloudHsmArn: r"arn:aws(-(us-gov))?:cloudhsm:([a-z]{2}(-(gov|isob|iso))?-(east|west|north|south|central){1,2}-[0-9]{1}):[0-9]{12}:(backup/backup|cluster/cluster|hsm/hsm)-[2-7a-zA-Z]{11,16}";
    /// A cluster's ID.
    ClusterId: r"cluster-[2-7a-zA-Z]{11,16}";
    /// The ID of an HSM's network interface.
    EniId: r"eni-[0-9a-fA-F]{8,17}";
    /// An Availability Zone, such as `us-east-1a`.
    AvailabilityZone: r"[a-z]{2}(-(gov))?-(east|west|north|south|central){1,2}-\d[a-z]";
    /// The name of a filter.
    FilterField: r"[a-zA-Z0-9_-]+";
    /// An HSM's ID.
    HsmId: r"hsm-[2-7a-zA-Z]{11,16}";
    /// An HSM type, such as `hsm1.medium`.
    HsmType: r"((p|)hsm[0-9][a-z.]*\.[a-zA-Z]+)", 0..=32;
    /// An IPv4 address.
    IpAddress: r"\d{1,3}\.\d{1,3}\.\d{1,3}\.\d{1,3}";
    /// An IPv6 address.
    IpV6Address: ANY, 0..=100;
    /// A pagination token.
    NextToken: ANY, 0..=256;
    /// A region, such as `us-east-1`.
    Region: r"[a-z]{2}(-(gov))?-(east|west|north|south|central){1,2}-\d";
    /// The ID of a cluster or a backup.
    ResourceId: r"(?:cluster|backup)-[2-7a-zA-Z]{11,16}";
    /// A policy document in JSON.
    ResourcePolicy: ANY, 1..=20_000;
    /// A subnet's ID.
    SubnetId: r"subnet-[0-9a-fA-F]{8,17}";
    /// The key of a tag.
    TagKey: r"^([\p{L}\p{Z}\p{N}_.:/=+\-@]*)$", 1..=128;
    /// The value of a tag.
    TagValue: r"^([\p{L}\p{Z}\p{N}_.:/=+\-@]*)$", 0..=256;
}
