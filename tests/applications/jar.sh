#!/usr/bin/env bash
# Builds the JCE provider's jar beside the programs, where `hsmd exec` finds it, unless another test has. Prints its path.
set -euo pipefail
programs=$(dirname "$(command -v hsmd)")
jar=$programs/cloudhsm-jce-$(hsmd --version | cut -d ' ' -f 2).jar
inputs=("$PROJECT/java/build-jar" "$PROJECT/java/src/main" "$programs/libcloudhsm_jce.so")
exec 9>"$jar.lock"
flock 9
if [ -e "$jar" ] && [ -z "$(find "${inputs[@]}" -newer "$jar")" ]; then
    echo "$jar"
else
    "$PROJECT/java/build-jar" "$programs"
fi
