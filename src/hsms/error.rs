//! The errors from starting, cloning or breaking a test cluster.

use std::io;
use std::net::Ipv4Addr;

use super::dev::DevError;
use hsm::ChoiceError;
use hsmd::faults::InjectError;
use hsmd::provisioning::init::InitError;
use hsmd::serving::run::RunError;

/// An error of [`Clusters`](super::Clusters).
#[derive(Debug, thiserror::Error)]
pub enum ClustersError {
    #[error(transparent)]
    Dev(#[from] DevError),
    #[error(transparent)]
    Fault(#[from] InjectError),
    #[error(transparent)]
    Choice(#[from] ChoiceError),
    #[error("{}", files::os_error_text(.0))]
    Io(#[from] io::Error),
    #[error(
        "this directive needs a test cluster: use --dev, or run the program under `hsmd exec`, on the configuration \
         that its variables name"
    )]
    NotDevelopment,
    #[error("the cluster has started already, as: {0}")]
    OtherCluster(String),
    #[error("there is a clone already")]
    SecondClone,
    #[error("--net: {0}")]
    Net(InitError),
    #[error(
        "--net: {0}\nThe host must have this address, and no other program may listen on it. On macOS, \
         `sudo ifconfig lo0 alias ADDRESS` adds an address."
    )]
    Address(RunError),
}

impl ClustersError {
    /// Converts an error from starting HSMs. `net` is the value of `--net`, which chooses the HSMs' addresses. If that
    /// option was given and the error is about an address, the result names the option.
    pub(super) fn of_start(error: DevError, net: Option<Ipv4Addr>) -> Self {
        match (error, net) {
            (DevError::Run(_, error @ RunError::Listen(..)), Some(_)) => Self::Address(error),
            (DevError::Init(error @ InitError::Net(_)), Some(_)) => Self::Net(error),
            (error, _) => Self::Dev(error),
        }
    }
}
