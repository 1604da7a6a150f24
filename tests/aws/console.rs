//! Activates a cluster and logs in, as the console would.

use std::path::Path;

use client::cluster::{Cluster, Dial, PreparedRequest, ServerError};
use client::interrupt::Interrupt;
use files::config::ServerConfig;
use protocol::session::Login;
use protocol::user::{ChangePassword, UserType};
use protocol::{Operation, Secret};
use tokio::runtime::Runtime;
use wire::Limits;

const PASSWORD: &str = "password1";

/// Changes PRECO's password.
pub(crate) fn activate(address: &str, port: u16, anchor: &Path) -> Result<(), ServerError> {
    let user_type = UserType::PreCo;
    let name = "admin".to_owned();
    let password = Secret::new(PASSWORD.to_owned());
    let change = ChangePassword { user_type, name, password, second_factor: None };
    Runtime::new().unwrap().block_on(async {
        let mut console = logged_in(user_type, "password", (address, port), anchor).await?;
        send(&mut console, change).await
    })
}

/// Checks that the CO can log in with the password from the activation.
pub(crate) fn log_in(address: &str, port: u16, anchor: &Path) -> Result<(), ServerError> {
    let login = logged_in(UserType::Co, PASSWORD, (address, port), anchor);
    Runtime::new().unwrap().block_on(login).map(drop)
}

async fn logged_in(
    user_type: UserType,
    password: &str,
    (address, port): (&str, u16),
    anchor: &Path,
) -> Result<Cluster, ServerError> {
    let dials = vec![Dial::new(&ServerConfig::new(address, port, anchor)).unwrap()];
    let mut console = Cluster::new(dials, Limits::default(), Interrupt::default());
    let everywhere = console.server_numbers();
    console.open(&everywhere, |_| (), |_, _| ()).await;
    let password = Secret::new(password.to_owned());
    send(&mut console, Login { user_type, name: "admin".to_owned(), password, second_factor: None }).await?;
    Ok(console)
}

async fn send<O: Operation>(console: &mut Cluster, operation: O) -> Result<O::Reply, ServerError> {
    console.execute(&[0], &PreparedRequest::new(operation).unwrap()).await.pop().unwrap()
}
