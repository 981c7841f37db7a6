#!/usr/bin/env bash
# The kcat driver; see README.md. kcat has no admin commands.
set -euo pipefail
login=()
if [[ -v LOGIN_MECHANISM ]]; then
	login=(-X security.protocol=SASL_SSL -X "sasl.mechanism=$LOGIN_MECHANISM" -X "sasl.username=$LOGIN_USER" -X "sasl.password=$LOGIN_SECRET")
elif [[ -v LOGIN_KEY_PAIR ]]; then
	login=(-X security.protocol=SSL -X "ssl.certificate.location=$LOGIN_KEY_PAIR" -X "ssl.key.location=$LOGIN_KEY_PAIR")
fi
[[ ! -v LOGIN_CA ]] || login+=(-X "ssl.ca.location=$LOGIN_CA")
case $1 in
version) kcat -V | sed -n 's/^Version \([^ ]*\).*librdkafka \([^ ]*\).*/\1 (librdkafka \2)/p' ;;
produce) seq "$4" "$(($5 - 1))" | sed 's/.*/&:&/' | kcat -b "$2" "${login[@]}" -P -t "$3" -K: ;;
consume) exec kcat -b "$2" "${login[@]}" -G "$4" -X auto.offset.reset=earliest -u -f 'record %s\n' "$3" ;;
*) echo "unknown command $1" >&2 && exit 2 ;;
esac
