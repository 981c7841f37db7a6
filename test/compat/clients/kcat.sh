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
records() { seq "$1" "$(($2 - 1))" | sed 's/.*/&:&/'; }

# transact runs one kcat per transaction. It commits at the end of its input, and aborts after a signal.
transact() {
	local instruction first end input pid
	while read -r instruction first end; do
		case $instruction in
		begin)
			exec {input}> >(exec kcat -b "$1" "${login[@]}" -P -t "$2" -K: -X "transactional.id=$3" -m 60)
			pid=$!
			;;
		send) { records "$first" "$end" && printf '\n%.0s' {1..1024}; } >&"$input" ;; # kcat reads blocks of 1 KiB and skips empty lines.
		commit) exec {input}>&- && wait "$pid" ;;
		abort) kill "$pid" && exec {input}>&- && wait "$pid" ;;
		*) echo "unknown instruction $instruction" >&2 && exit 2 ;;
		esac
		echo 'done'
	done
}

case $1 in
version) kcat -V | sed -n 's/^Version \([^ ]*\).*librdkafka \([^ ]*\).*/\1 (librdkafka \2)/p' ;;
transact) transact "$2" "$3" "$4" ;;
produce) records "$4" "$5" | kcat -b "$2" "${login[@]}" -P -t "$3" -K: ;;
consume) exec kcat -b "$2" "${login[@]}" -G "$4" -X auto.offset.reset=earliest -u -f 'record %s\n' "$3" ;; # read_committed by default
*) echo "unknown command $1" >&2 && exit 2 ;;
esac
