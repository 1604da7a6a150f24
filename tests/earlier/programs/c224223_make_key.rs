//! Generates an AES key on every HSM of a cluster, as a crypto user:
//! `PASSWORD=… cargo run --example make_key -- <config> <user>`.

use std::error::Error;
use std::path::Path;

use cloudhsm::client::dispatch::logged_in_first;
use cloudhsm::client::keys::{Created, Minimum, Placement, create};
use cloudhsm::client::login::{log_in, log_out, outcome};
use cloudhsm::cluster::{Cluster, Dial};
use cloudhsm::config::Config;
use cloudhsm::interrupt::Interrupt;
use cloudhsm::protocol::Secret;
use cloudhsm::protocol::key::{GenerateKey, KeySpec, Lifetime, Template};
use cloudhsm::protocol::session::Login;
use cloudhsm::protocol::user::UserType;
use cloudhsm::wire::Limits;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [config, user] = arguments.as_slice() else { return Err("usage: make_key <config> <user>".into()) };
    let Created { handles, copies } = make_key(Path::new(config), user, std::env::var("PASSWORD")?).await?;
    #[expect(clippy::print_stdout, reason = "an example may")]
    for (server, copied) in copies.iter() {
        println!("server {server}: {handles:?} {copied:?}");
    }
    Ok(())
}

/// Logs in, generates the key, and logs out.
pub async fn make_key(config: &Path, user: &str, password: String) -> Result<Created, Box<dyn Error>> {
    let config = Config::load(config)?;
    let dials = config.servers().map(Dial::new).collect::<Result<_, _>>()?;
    let mut cluster = Cluster::new(dials, Limits::default(), Interrupt::default());
    let everywhere = cluster.server_numbers();
    cluster.open(&everywhere, |_| (), |_, _| ()).await;

    let name = user.to_owned();
    let password = Secret::new(password);
    let login = Login { user_type: UserType::Cu, name, password, second_factor: None };
    let responses = log_in(&mut cluster, login).await?;
    outcome(&responses).map_err(|failure| failure.map_or("no server".to_owned(), ToString::to_string))?;

    let template = Template {
        label: "example".to_owned(),
        id: String::new(),
        extractable: true,
        lifetime: Lifetime::Token,
        shared_with: Vec::new(),
        m_value: 0,
    };
    let key = GenerateKey { spec: KeySpec::Aes { bytes: 32 }, template };
    // One HSM generates the key, and the others receive a copy. If any does not, the key is deleted again.
    let reach = Placement::AllHsms(Minimum { hsms: everywhere.len(), timeout: None });
    let candidates = logged_in_first(&cluster);
    let created = create(&mut cluster, &candidates, key, Vec::clone, reach, &mut |_| ()).await?;
    log_out(&mut cluster).await?;
    Ok(created)
}
