#!/usr/bin/env bash
# Installs the pinned clients of one runtime into the user's cache and prints their directory.
# Usage: install.sh java|share|spring|flink|keycloak|python|node|go|kcat
# Exits 3 with "NOT RUN: why" if a prerequisite is missing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
dir=${XDG_CACHE_HOME:-$HOME/.cache}/highwater/compat/$1
mkdir -p "$dir"

not_run() { echo "NOT RUN: $*" >&2; exit 3; }
need() { command -v "$1" >/dev/null || not_run "$1 is not on the PATH; install $2"; }

# once NAME KEY COMMAND... runs COMMAND in place of an earlier $dir/NAME, unless it has succeeded with the same KEY.
once() {
	local name=$1 key=$2
	shift 2
	[[ -f $dir/$name.key && $(<"$dir/$name.key") == "$key" ]] && return
	rm -rf "${dir:?}/$name" "$dir/$name.key"
	"$@" >&2
	echo "$key" >"$dir/$name.key"
}

fetch_jars() {
	need mvn Maven
	cp java/pom.xml "$dir"
	mvn -B -q -f "$dir/pom.xml" -Dkafka.version="$version" org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
		-DincludeScope=runtime -DincludeGroupIds=org.apache.kafka,org.rocksdb -DoutputDirectory="$dir/lib" ||
		not_run "Maven could not fetch Kafka Streams and Kafka Connect $version"
}

compile_java() {
	local path="$dir/kafka/*:$dir/lib/*"
	compile java/*.java
	java -XX:ArchiveClassesAtExit="$dir/classes/shared.jsa" -Xlog:disable -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
		-Dlog4j2.configurationFile=file:../../../hack/kafka/log4j2.properties -cp "$path:$dir/drivers.jar" Warmup
}

compile() {
	javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$dir/kafka/*:$dir/lib/*" -d "$dir/classes" "$@"
	jar cf "$dir/drivers.jar" -C "$dir/classes" . # An archive needs a class path without directories.
}

# build_application DIR builds the sources in DIR with the jars of its pom.xml.
build_application() {
	need mvn Maven
	cp "$1/pom.xml" "$dir"
	mvn -B -q -f "$dir/pom.xml" org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
		-DincludeScope=runtime -DoutputDirectory="$dir/lib" || not_run "Maven could not fetch the jars of $1/pom.xml"
	compile "$1"/*.java
}

fetch_keycloak() {
	need mvn Maven
	mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy \
		-Dartifact="org.keycloak:keycloak-quarkus-dist:$version:zip" -DoutputDirectory="$dir" || not_run "Maven could not fetch Keycloak $version"
	(cd "$dir" && jar xf "keycloak-quarkus-dist-$version.zip" && rm "keycloak-quarkus-dist-$version.zip")
	chmod +x "$dir/keycloak-$version/bin/kc.sh"
	# Keycloak would look for SSSD on the machine's D-Bus.
	DBUS_SYSTEM_BUS_ADDRESS=unix:path=$dir/no-bus JAVA_OPTS="-Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1" \
		"$dir/keycloak-$version/bin/kc.sh" build --db=dev-mem
}

create_venv() {
	python3 -m venv "$dir/venv" || not_run "python3 could not create a virtual environment; install python3-venv"
	"$dir/venv/bin/pip" install -q --disable-pip-version-check -r python/requirements.txt ||
		not_run "pip could not install the Python clients"
}

install_modules() {
	cp node/package.json "$dir"
	npm install --prefix "$dir" --no-audit --no-fund --no-package-lock --ignore-scripts || not_run "npm could not install kafkajs"
}

case $1 in
java)
	need javac "a JDK, version 17 or newer"
	kafka=$(../../../hack/kafka/fetch.sh)
	version=$(basename "$(dirname "$kafka")")
	ln -sfn "$kafka" "$dir/kafka"
	once lib "$version $(cksum <java/pom.xml)" fetch_jars
	once classes "$version $(java -version 2>&1 | cat - java/*.java | cksum)" compile_java
	;;
share) # Renewal and lag need a newer Kafka than that of java.
	need javac "a JDK, version 17 or newer"
	kafka=$(KAFKA_VERSION=oracle ../../../hack/kafka/fetch.sh)
	ln -sfn "$kafka" "$dir/kafka"
	once classes "$kafka $(java -version 2>&1 | cat - java/Share.java | cksum)" compile java/Share.java
	;;
flink | spring)
	need javac "a JDK, version 17 or newer"
	once lib "$(java -version 2>&1 | cat - "$1"/* | cksum)" build_application "$1"
	;;
keycloak)
	need jar "a JDK, version 17 or newer"
	version=26.7.3
	once "keycloak-$version" "$(java -version 2>&1 | cksum)" fetch_keycloak
	dir+=/keycloak-$version
	;;
python)
	need python3 "Python 3.15 or newer"
	once venv "$(python3 -V) $(cksum <python/requirements.txt)" create_venv
	;;
node)
	need node Node.js
	need npm npm
	once node_modules "$(cksum <node/package.json)" install_modules
	;;
go)
	go -C go mod download || not_run "go could not download the Go clients"
	go -C go build -o "$dir/quickstart" .
	go -C go test -vet=off -c -o "$dir/kgo.test" github.com/twmb/franz-go/pkg/kgo
	;;
kcat)
	if ! command -v kcat >/dev/null && command -v apt-get >/dev/null && [[ $EUID == 0 ]]; then
		{ apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qq --yes --no-install-recommends kcat; } >&2 || true
	fi
	need kcat "it, for example with apt-get install kcat"
	;;
*)
	echo "unknown runtime $1; use java, share, spring, flink, keycloak, python, node, go or kcat" >&2
	exit 2
	;;
esac
echo "$dir"
