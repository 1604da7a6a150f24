# shellcheck shell=bash disable=SC2016,SC2154
create_keys
echo listUsers | cloudhsm_mgmt_util record --config "$config" - >good.transcript
echo registration >token
ln -s /dev/stdout link
export -f cmu kmu
export config rsa

# The mode of a log afterwards, a pattern for the content, and a command line that writes it to $out.
table=(
    644 '<testsuite' 'cloudhsm_mgmt_util check --config "$config" --junit $out good.transcript'
    644 OBJ_ATTR_CLASS 'cmu "getAttribute 6 512 $out"'
    644 'BEGIN PUBLIC KEY' 'kmu exportPubKey -k 7 -out $out'
    600 'BEGIN PRIVATE KEY' 'kmu exportPrivateKey -k 8 -w 6 -out $out'
    644 'BEGIN PUBLIC KEY' 'cloudhsm-cli key generate-file --encoding pem --path $out --filter key-reference=0x7'
    644 'BEGIN PUBLIC KEY' 'cloudhsm_mgmt_util sign --key "$rsa" token --public-key $out'
)
for ((row = 0; row < ${#table[@]}; row += 3)); do
    mode=${table[row]} content=${table[row + 1]} line=${table[row + 2]}
    for target in 1:/dev/stdout 2:/dev/stderr 1:/dev/fd/1 1:link; do
        export out=${target#*:}
        echo earlier >log
        chmod 644 log
        eval "$line ${target%:*}>>log"
        expect 0 "^earlier $mode 1$" "echo \$(head -n 1 log; stat -c %a log; grep -c -m 1 '$content' log) # after: $line"
    done
    # Without >>, the content takes its place among the other output, as it does in a pipe.
    out=/dev/stdout
    eval "$line" >log
    diff <(eval "$line" | tr -d 0-9.) <(tr -d 0-9. <log)
done
expect 0 '!log-old' ls

export out=/dev/stderr
python3 "$PROJECT/tests/applications/every_program/slow_reader.py" 'kmu exportPubKey -k 7 -out $out 2>&1 >/dev/null' >log
grep -q 'END PUBLIC KEY' log
expect 1 'No space left on device' 'kmu exportPubKey -k 7 -out $out 2>/dev/full'

# Only a new report is as open as the umask allows.
for umask in 002:664:644 077:600:600; do
    rm -f report.xml public.pem
    (
        umask "${umask%%:*}"
        cloudhsm_mgmt_util check --config "$config" --junit report.xml good.transcript
        kmu exportPubKey -k 7 -out public.pem
    )
    expect 0 "^${umask#*:}$" 'stat -c %a report.xml public.pem | paste -sd :'
done
