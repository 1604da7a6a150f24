//! What an update writes where the output has the value of a placeholder, or a part of it.

use super::page::{Page, assert_has, fenced};

#[test]
fn a_word_of_a_longer_value_becomes_a_wildcard() {
    let session = "aws-cloudhsm > login --username <user> --role crypto-user --password crypto123\n\
        aws-cloudhsm > key generate-asymmetric-pair rsa --public-label '<label>' --private-label b \
        --modulus-size-bits 2048 --public-exponent 65537\nWrong.";
    let values = "<!-- #! var label=alice modulus wrap key -->\n<!-- #! var user=alice -->\n";
    let page = Page::with(&format!("{values}{}", fenced(session)));
    page.report(&["--update"], 0);
    for line in [r#""label": "<label>""#, r#""username": "<user>""#, r#""[..]": false"#, "[=modulus-1]"] {
        assert_has(&page.text(), line);
    }
    page.report(&["--strict"], 0);
}

#[test]
fn the_factory_password_stays_an_ordinary_word() {
    let session =
        "aws-cloudhsm>loginHSM PRECO admin <old>\naws-cloudhsm>changePswd PRECO admin officer123\nWrong.";
    let page = Page::new(format!("<!-- #! cluster 1 -->\n<!-- #! var old=password -->\n{}", fenced(session)));
    page.report(&["--update"], 0);
    assert_has(&page.text(), "Changing password for admin");
}
