#!/usr/bin/env bash
# Issues a certificate and signs a jar with keys in the HSMs. Run it under `hsmd exec`, in an empty directory.
set -euxo pipefail
[ -z "${HSM_USER:-}" ]
export HSM_USER=app HSM_PASSWORD=password1

# An application's own jar, with the provider merged into it.
mkdir merged
(cd merged && jar --extract --file "$CLOUDHSM_JCE_JAR" && rm -r META-INF)
jar --create --no-compress --file merged.jar -C merged .

# As in AWS's guide, the provider is the last one in java.security.
security=$(dirname "$(readlink -f "$(command -v keytool)")")/../conf/security/java.security
last=$(grep --count '^security\.provider\.' "$security")
echo "security.provider.$((last + 1))=com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider" >java.security
hsms=(-J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -J-Djava.security.properties=java.security -J-classpath -Jmerged.jar
    -storetype CLOUDHSM -keystore store.p12 -storepass changeit)

# The JDK hides the provider's exception, so only the log can name a stale password.
HSM_PASSWORD=stale_one keytool "${hsms[@]}" -genseckey -alias Data -keyalg AES -keysize 256 2>refused && exit 1
[ "$(grep --count 'HSM_USER and the environment variable HSM_PASSWORD' refused)" -eq 1 ]
grep stale_one refused && exit 1

# The same goes for a missing configuration or CA certificate.
sed 's/customerCA\.crt/absent.crt/' "$CLOUDHSM_CONFIG_FILENAME" >without-ca.cfg
for config in absent.cfg without-ca.cfg; do
    CLOUDHSM_CONFIG_FILENAME=$config keytool "${hsms[@]}" -genseckey -alias Data -keyalg AES -keysize 256 2>refused && exit 1
    grep 'The provider cannot start: .*absent' refused
done

keytool "${hsms[@]}" -genkeypair -alias CA -keyalg EC -dname CN=ca -ext bc:c
keytool "${hsms[@]}" -genkeypair -alias Release -keyalg RSA -keysize 2048 -dname CN=release
keytool "${hsms[@]}" -genseckey -alias Data -keyalg AES -keysize 256
keytool "${hsms[@]}" -certreq -alias Release -file release.csr
keytool "${hsms[@]}" -gencert -alias CA -infile release.csr -outfile release.crt -rfc
keytool "${hsms[@]}" -importcert -alias Release -file release.crt
[ "$(cloudhsm-cli key list | jq -r '[.data.matched_keys[].attributes.label] | sort | join(" ")')" = "CA Data Release" ]

# The file is an ordinary PKCS #12 store, and 4341 is CA in hexadecimal.
keytool -keystore store.p12 -storepass changeit -exportcert -alias 4341 -rfc -file ca.crt
openssl req -in release.csr -verify -noout 2>&1 | grep 'verify OK'
openssl verify -CAfile ca.crt release.crt

# fails_with PATTERN ARGUMENT...
fails_with() { ! keytool "${hsms[@]}" "${@:2}" >output 2>&1 </dev/null && grep "$1" output; }

# What would have no effect fails.
cloudhsm-cli key generate-asymmetric-pair ec --curve prime256v1 --public-label Cli.pub --private-label Cli
fails_with 'Cli has no public key' -importcert -noprompt -alias Cli -file ca.crt
for alias in Cli.pub Data; do fails_with 'already exists' -importcert -noprompt -alias $alias -file ca.crt; done
fails_with 'does not delete keys' -delete -alias Release
keytool "${hsms[@]}" -list >entries
grep '^Cli, .*PrivateKeyEntry' entries
grep '^Data, .*SecretKeyEntry' entries
[ "$(grep --count trustedCertEntry entries)" -eq 0 ]

jar --create --file app.jar ca.crt
jarsigner "${hsms[@]}" app.jar Release
jarsigner -verify -verbose -certs app.jar >verified
grep 'jar verified' verified
grep 'CN=ca' verified

# The certificates of a deleted key stay until they are deleted, too.
cloudhsm-cli key delete --filter attr.label=Release
fails_with 'already exists' -importcert -alias Release -file release.crt
keytool "${hsms[@]}" -delete -alias Release
