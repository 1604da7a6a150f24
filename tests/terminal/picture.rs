//! Makes the README's picture from the screen of the real console.

use std::{env, fs};

use testutils::process::{PROMPT, program_path, utf8};
use testutils::terminal::Session;

const PICTURE: &str = "docs/prompt.svg";

/// A cluster and its clone, of one HSM each. Only the original has the second key.
const SETUP: &str = "\
createUser CU alice password1
createUser CU bob password1
loginHSM CU alice password1
genSymKey -t 31 -s 32 -l invoices -u 4
#! clone 1
genSymKey -t 31 -s 32 -l payments
";

const WHITE: (u8, u8, u8) = (255, 255, 255);
const DARK_GREY: (u8, u8, u8) = (36, 41, 47);

const CTRL_L: &str = "\x0c";

#[test]
fn the_picture_shows_the_real_prompt() {
    let home = tempfile::tempdir().unwrap();
    let setup = home.path().join("setup");
    fs::write(&setup, SETUP).unwrap();
    let program = program_path("cloudhsm_mgmt_util");
    let arguments = [utf8(&program), "--dev", "1", "--setup", utf8(&setup), "--terminal", "full"];
    let mut session = Session::start(&arguments.map(str::to_owned), "xterm-256color");
    session.wait_for_row(PROMPT);

    // Clearing the screen leaves the startup lines out of the picture.
    session.send(CTRL_L);
    session.wait_until(|_| session.screen().starts_with(PROMPT));
    for (line, result, next_prompt) in [
        ("loginHSM CU alice password1", "loginHSM success on server 1", PROMPT),
        ("server 0", "mode...", "server0>"),
        ("syncKey 7 1", "syncKey success", "server0>"),
        ("exit", "exit", PROMPT),
        ("listKeys", "payments", PROMPT),
    ] {
        session.send(&format!("{line}\r"));
        session.wait_for(result);
        session.wait_for_row(next_prompt);
    }
    session.send("shareKey 7 ");
    session.wait_for_state("aws-cloudhsm>shareKey 7 <user-ids> <(share/unshare key?) 1/0>", "alice(CU)");

    let screen = session.styled_screen();
    assert!(screen.starts_with("aws-cloudhsm>loginHSM CU alice *********"), "{screen}");
    // In the default colours, grey on black, dim text is hard to read.
    let picture =
        anstyle_svg::Term::new().fg_color(WHITE.into()).bg_color(DARK_GREY.into()).render_svg(&screen);
    if env::var("DOCS").is_ok_and(|value| value == "overwrite") {
        fs::write(PICTURE, &picture).unwrap();
    }
    assert!(
        fs::read_to_string(PICTURE).unwrap() == picture,
        "{PICTURE} does not show this screen:\n{screen}\n\
         If this is intended, run `DOCS=overwrite cargo test --test terminal picture`."
    );
}
