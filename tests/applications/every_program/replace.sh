# shellcheck shell=bash disable=SC2016,SC2154
create_keys
echo listUsers | cloudhsm_mgmt_util record --config "$config" - >good.transcript
sed 's/app_user/somebody/' good.transcript >outdated.transcript
configure --template cli >cli.cfg
configure --template cmu >cmu.cfg
configure --template client >client.cfg
seq 100 >text
: >empty
openssl pkey -in "$rsa" -pubout >public.pem
echo registration >token
hsmd cluster init --dir other --nodes 1 >/dev/null
hsmd cluster bundle --dir other --out bundle >/dev/null

# The old content, the mode afterwards, and a command line that replaces out/customerCA.crt, as a bundle must call it.
file=out/customerCA.crt
table=(
    text 640 'cmu "getAttribute 6 512 $file"'
    text 640 'kmu getAttribute -o 6 -a 512 -out $file'
    text 640 'kmu exportPubKey -k 7 -out $file'
    empty 600 'kmu exSymKey -k 9 -w 6 -out $file'
    text 640 'cloudhsm-cli key generate-file --encoding pem --path $file --filter key-reference=0x7'
    public.pem 640 'cloudhsm_mgmt_util sign --key "$PROJECT/tests/keys/rsa-2048-e3.pem" token --out /dev/stdout --public-key $file'
    outdated.transcript 640 'cloudhsm_mgmt_util check --config "$config" --update $file'
    text 640 'cloudhsm_mgmt_util check --config "$config" --junit $file good.transcript'
    cli.cfg 640 'configure-cli --config $file -a 127.0.0.9'
    client.cfg 640 'configure --client-config $file --cmu-config cmu.cfg -a 127.0.0.9'
    text 640 'hsmd cluster bundle --dir other --out out'
)

# A user who may override the modes, as root usually may, must obey them too.
install -m 400 empty read-only
without_privileges() {
    [ ! -w read-only ] || set -- setpriv --inh-caps=-all --bounding-set=-all "$@"
    "$@"
}
export -f cmu kmu
export config file

identity() { stat -c '%u:%g %h %N' $file | tr -d "'"; }

# prepare OLD LAYOUT: creates the file `real`, which $file leads to.
prepare() {
    [ ! -d out ] || chmod u+w out
    rm -rf out real
    cp -r bundle out
    rm $file
    install -m 640 "$1" real
    case $2 in
        symbolic) ln -s ../real $file ;;
        hard) ln real $file ;;
        owned | closed) mv real $file && ln -s $file real ;;
    esac
    # Without the privilege to give a file away, the owner to preserve is the test's own user.
    [ "$2" != owned ] || chown --quiet 12345:12345 $file || true
    [ "$2" != closed ] || chmod u-w out
}

for ((row = 0; row < ${#table[@]}; row += 3)); do
    old=${table[row]} mode=${table[row + 1]} line=${table[row + 2]}
    for layout in symbolic hard owned closed; do
        prepare "$old" $layout
        before=$(identity)
        run='bash -c "$line"'
        [ $layout != closed ] || run="without_privileges $run"
        # Like a full disk, the limit lets a file be opened and truncated, but not written.
        expect '[12]' 'File too large' "(trap '' XFSZ; ulimit -f 0; $run)"
        expect 0 '' "cmp $old real # after: $line"
        expect 0 '' "$run"
        expect 1 '' "cmp $old real # after: $line"
        expect 0 "^$before $mode$" "echo \$(identity; stat -Lc %a real) # after: $line"
        expect 0 '!\.tmp' 'ls -A . out'
    done
done

# A write in place that fails halfway is undone, and a read-only file stays.
kmu importPrivateKey -f "$rsa" -l large -w 6 >/dev/null
seq 200 >long
prepare long closed
expect 1 'File too large' "(trap '' XFSZ; ulimit -f 1; without_privileges bash -c 'kmu extractMaskedObject -o 10 -out $file')"
cmp long real
prepare text symbolic
chmod 440 real
expect 1 'Permission denied' "without_privileges bash -c 'kmu exportPubKey -k 7 -out $file'"
cmp text real
