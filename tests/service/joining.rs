//! An HSM that joins a cluster under `--pace`.

use std::time::Duration;

use client::cluster::Dial;
use client::interrupt::Interrupt;
use client::{Client, Coverage, Settings};
use files::config::ServerConfig;
use protocol::Secret;
use protocol::user::{CreateUser, ListUsers, UserType};

use crate::account::{Fixture, PASSWORD, login};

#[tokio::test(flavor = "multi_thread")]
async fn a_joining_hsm_is_visible_only_once_active_and_has_the_users_from_the_start_of_the_join() {
    for restarts in [false, true] {
        let mut fixture = Fixture::open().await;
        let id = fixture.active_cluster().await;
        fixture.pace = Duration::from_secs(3600);
        fixture.clock.advance(fixture.pace);
        fixture.reopen().await;
        let first = fixture.cluster(&id).await["Hsms"][0]["EniIp"].as_str().unwrap().to_owned();
        let server = ServerConfig::new(&first, fixture.port, &fixture.dir.path().join("customerCA.crt"));
        let client = Client::new(Settings::new(vec![Dial::new(&server).unwrap()]));
        let mut cluster = client.connection(Interrupt::default());
        cluster.log_in(login(UserType::Co, "admin", PASSWORD)).await.unwrap();
        cluster.change(&[], user("before"), Coverage::All).await.unwrap();

        let joining = fixture.new_hsm(&id, "us-east-1a").await["EniIp"].as_str().unwrap().to_owned();
        if restarts {
            fixture.reopen().await;
        }
        assert_eq!(fixture.cluster(&id).await["Hsms"][1]["State"], "CREATE_IN_PROGRESS");
        assert!(!fixture.console(&joining).await.servers()[0].is_connected());
        cluster.change(&[], user("during"), Coverage::All).await.unwrap();
        assert_eq!(cluster.members().len(), 1);

        fixture.clock.advance(fixture.pace);
        assert_eq!(fixture.cluster(&id).await["Hsms"][1]["State"], "ACTIVE");
        cluster.change(&[], user("after"), Coverage::All).await.unwrap();
        let lists = cluster.send_to_all(&[], ListUsers).await.unwrap();
        let names: Vec<Vec<_>> = lists
            .iter()
            .map(|(_, users)| users.iter().skip(2).map(|user| user.name.as_str()).collect())
            .collect();
        assert_eq!(names, [&["before", "during", "after"][..], &["before", "after"]]);
        fixture.account.take().unwrap().close().await;
    }
}

fn user(name: &str) -> CreateUser {
    let password = Secret::new(PASSWORD.to_owned());
    CreateUser { user_type: UserType::Cu, name: name.to_owned(), password, second_factor: None }
}
