# shellcheck shell=bash disable=SC2016,SC2154
export config rsa
echo listUsers >script
cloudhsm_mgmt_util record --dev 1 script >good.transcript
echo registration >token
hsmd backup "$CLOUDHSM_CLUSTER_DIR/hsm0" --out backup >/dev/null

# The exit code if the reader has gone, and the command line.
table=(
    1 'cloudhsm_mgmt_util "$config" <script'
    1 'cloudhsm_mgmt_util "$config" -f script --output json'
    0 'cloudhsm_mgmt_util record --dev 1 script'
    0 'cloudhsm_mgmt_util check --dev 1 good.transcript'
    0 'cloudhsm_mgmt_util translate script'
    0 'cloudhsm_mgmt_util commands'
    0 'cloudhsm_mgmt_util sign --key "$rsa" token'
    1 'key_mgmt_util "$config" <<<help'
    1 'key_mgmt_util "$config" singlecmd listAttributes'
    0 'cloudhsm-cli user list'
    0 'cloudhsm-cli interactive <<<"user list"'
    0 'configure --template cmu'
    0 'hsmd check-backup backup'
    0 'hsmd --generate man'
)
for source in "$PROJECT"/src/bin/*.rs; do
    table+=(0 "$(basename "$source" .rs) --help" 0 "$(basename "$source" .rs) --version")
done

# Descriptor 4 is a pipe whose reader has gone.
mkfifo closed
exec 3<>closed
exec 4>closed 3<&-
waiting=()
for ((row = 0; row < ${#table[@]}; row += 2)); do
    line=${table[row + 1]}
    expect '[12]' 'cannot write to standard output: No space left on device' "{ $line; } >/dev/full"
    expect "${table[row]}" '!cannot write' "{ $line; } >&4"
    eval "$line" >"expected$row"
    python3 "$PROJECT/tests/applications/every_program/slow_reader.py" "$line" >"read$row" &
    waiting[row]=$!
done
for row in "${!waiting[@]}"; do
    wait "${waiting[row]}"
    # Times and ports differ from run to run.
    diff <(tr -d 0-9 <"expected$row") <(tr -d 0-9 <"read$row")
done

# A daemon outlives its reader.
touch client.log
RUST_LOG=debug cloudhsm_client "$config" >&4 2>client.log &
expect 1 'No space left on device' 'cloudhsm_client "$config" >/dev/full'
# The daemon prints after it has polled each of the two HSMs, so a third poll shows that it has survived that.
until [ "$(grep -c operation=ListMembers client.log)" -ge 3 ]; do
    kill -0 $!
    sleep 0.1
done
kill $!
wait $!
