//! Sends a CU's requests straight to an HSM, for example to fill it with keys over several connections at once.

use std::path::Path;

use client::cluster::{Cluster, Dial, PreparedRequest};
use client::interrupt::Interrupt;
use files::config::Config;
use protocol::key::{GenerateKey, KeySpec, Template};
use protocol::session::Login;
use protocol::user::UserType;
use protocol::{Operation, Secret};
use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use wire::Limits;

const CONNECTIONS: usize = 10;

/// Generates at least `count` AES keys as a CU, on one server of the configuration.
pub fn generate_keys(config: &Path, server: usize, (name, password): (&str, &str), count: usize) {
    let dial = dial(config, server);
    Runtime::new().unwrap().block_on(async {
        let mut clients = JoinSet::new();
        for _ in 0..CONNECTIONS {
            let mut hsm = Cluster::new(vec![dial.clone()], Limits::default(), Interrupt::default());
            let login = login((name, password));
            clients.spawn(async move {
                hsm.open(&[0], |_| (), |_, _| ()).await;
                send(&mut hsm, login).await;
                for _ in 0..count.div_ceil(CONNECTIONS) {
                    let spec = KeySpec::Aes { bytes: 32 };
                    send(&mut hsm, GenerateKey { spec, template: Template::default() }).await;
                }
            });
        }
        clients.join_all().await;
    });
}

/// Sends one request as a CU, to one server of the configuration.
pub fn send_as<O: Operation>(
    config: &Path,
    server: usize,
    user: (&str, &str),
    operation: O,
) -> Option<O::Reply> {
    let mut hsm = Cluster::new(vec![dial(config, server)], Limits::default(), Interrupt::default());
    Runtime::new().unwrap().block_on(async {
        hsm.open(&[0], |_| (), |_, _| ()).await;
        send(&mut hsm, login(user)).await;
        hsm.execute(&[0], &PreparedRequest::new(operation).unwrap()).await.remove(0).ok()
    })
}

fn dial(config: &Path, server: usize) -> Dial {
    Dial::new(Config::load(config).unwrap().servers().nth(server).unwrap()).unwrap()
}

fn login((name, password): (&str, &str)) -> Login {
    let password = Secret::new(password.to_owned());
    Login { user_type: UserType::Cu, name: name.to_owned(), password, second_factor: None }
}

async fn send<O: Operation>(hsm: &mut Cluster, operation: O) {
    let request = PreparedRequest::new(operation).unwrap();
    assert!(hsm.execute(&[0], &request).await.remove(0).is_ok());
}
