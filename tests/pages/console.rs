//! Interactive sessions, which a page shows in `console` blocks.
//!
//! The first block of a session starts with `$ ` and its command. Text after a prompt is input; everything else is
//! expected output, as in a `text` block. Several sessions can be open at once, each with a name after `console`.

use cloudhsm::internal::cmu::COMMANDS;
use cloudhsm::internal::transcript::markdown::split_prompt;

use super::page::Block;

/// Shell functions that drive the sessions. `shown` counts the bytes of each session's output that have been printed.
pub(crate) const FUNCTIONS: &str = r#"
declare -A session input shown
talk=$(mktemp -d)
start() {
    local name=$1
    shift
    mkfifo "$talk/$name"
    # The job would create this only after the FIFO has opened, when the first poll may already look for it.
    : > "$talk/$name.out"
    "$@" < "$talk/$name" > "$talk/$name.out" &
    session[$name]=$! shown[$name]=0
    exec {input[$name]}> "$talk/$name"
    prompted "$name" 0
}
prompted() {
    for _ in {1..1200}; do
        size=$(stat -c %s "$talk/$1.out")
        [ "$size" -gt "$2" ] && [ "$(tail -c 1 "$talk/$1.out" | od -An -tx1)" != " 0a" ] && return
        kill -0 "${session[$1]}" 2> /dev/null || return 0
        sleep 0.05
    done
    echo "no prompt after: $(tail -n 3 "$talk/$1.out")" >&2
    return 1
}
types() {
    local size
    size=$(stat -c %s "$talk/$1.out")
    printf '%s\n' "$2" >&"${input[$1]}"
    prompted "$1" "$size"
}
prints() {
    local LC_ALL=C text
    text=$(tail -c "+$((shown[$1] + 1))" "$talk/$1.out"; printf .)
    text=${text%.}
    text=${text%"${text##*$'\n'}"}
    shown[$1]=$((shown[$1] + ${#text}))
    printf %s "$text"
}
"#;

/// Converts a `console` block into a script and its expected output.
pub(crate) fn block(name: &str, content: &str) -> Block {
    let name = if name.is_empty() { "first" } else { name };
    let mut script = String::new();
    let mut shown = String::new();
    for line in content.lines() {
        if let Some(command) = line.strip_prefix("$ ") {
            script.push_str(&format!("start {name} {command}\n"));
            continue;
        }
        let (prompt, typed) = split_prompt(line).unwrap_or((line, ""));
        // A terminal prompts again after a directive, but a pipe prints nothing and reads on.
        if typed.starts_with("#!") {
            script.push_str(&format!("printf '%s\\n' '{typed}' >&\"${{input[{name}]}}\"\n"));
            continue;
        }
        if !typed.is_empty() {
            script.push_str(&format!("types {name} '{typed}'\n"));
        }
        // Only commands are redacted, not the answers to other prompts.
        let typed = if prompt.ends_with('>') { COMMANDS.redact(typed) } else { typed.to_owned() };
        shown.push_str(&format!("{prompt}{typed}\n"));
    }
    script.push_str(&format!("prints {name}\n"));
    Block { script, shown: Some(shown) }
}
