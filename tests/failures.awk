# Reads the log of a failed tests/run, without its colours. Prints the failed tests, and a command that repeats the first.

# `program` is Cargo's option for the test program, such as `--test binaries` or `--lib`.
function report(program, name) {
    print "failed: " name " (" program ")"
    if (repeat) return
    repeat = "tests/run --workspace " program
    # rustdoc splits a filter at its spaces, which the name of every documentation test has.
    if (program != "--doc" && name != WHOLE_PROGRAM) repeat = repeat " -- --exact '" name "'"
}

BEGIN { WHOLE_PROGRAM = "the test program itself" }

# Below its summary, cargo-nextest has a line such as `FAIL [ 0.1s] (3/9) PACKAGE::PROGRAM NAME` for each failure.
# A unit test has only `PACKAGE`.
/^ *Summary \[/ { is_below_summary = 1 }
is_below_summary && /^ *(FAIL|FAIL \+ LEAK|TIMEOUT|ABORT|SIG[A-Z]+) \[/ {
    sub(/^[^]]*\] +(\([^)]*\) +)?/, "")
    report(split($1, parts, "::") == 1 ? "--lib" : "--test " parts[2], substr($0, length($1) + 2))
}

# `cargo test` lists a program's failures below `failures:`, and names the program afterwards. The output of the failed
# tests comes first, under the same heading. A program that crashes lists nothing.
/^failures:$/ { count = 0; is_in_list = 1; next }
is_in_list && /^    / { names[++count] = substr($0, 5); next }
{ is_in_list = 0 }
/^error: (doc)?test failed, to rerun pass `/ {
    split($0, quoted, "`")
    sub(/^-p [^ ]+ /, "", quoted[2])
    if (count == 0) report(quoted[2], WHOLE_PROGRAM)
    for (i = 1; i <= count; i++) report(quoted[2], names[i])
    count = 0
}

END { print repeat ? "to repeat the first: " repeat : "failed: the build or the test runner" }
