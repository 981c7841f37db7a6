#!/usr/bin/env bash
# Runs one of Kafka's classes with the jars of fetch.sh: run.sh kafka.tools.StorageTool random-uuid
# KAFKA_JVM selects the JVM flags:
#   small   starts quickly in a heap of KAFKA_HEAP (512m), without the optimizing compiler (default)
#   server  the heap, collector and compiler flags of Kafka's kafka-server-start.sh
#   client  those of kafka-producer-perf-test.sh
# KAFKA_JVM_ARGS adds flags, and KAFKA_LOG_LEVEL (warn) sets the log level.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
tuned=(-server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15)
case ${KAFKA_JVM:-small} in
small) jvm=(-Xms64m -Xmx"${KAFKA_HEAP:-512m}" -XX:+UseSerialGC -XX:TieredStopAtLevel=1) ;;
server) jvm=(-Xmx1G -Xms1G "${tuned[@]}") ;;
client) jvm=(-Xmx512M "${tuned[@]}") ;;
*) echo "KAFKA_JVM=$KAFKA_JVM is unknown; use small, server or client" >&2; exit 2 ;;
esac
lib=$("$here/fetch.sh")
# Kafka looks up the name of a loopback address for every SASL login. The hosts file keeps those queries from a DNS server.
exec java "${jvm[@]}" -Djava.awt.headless=true -Djdk.net.hosts.file=/etc/hosts ${KAFKA_JVM_ARGS:-} \
	-Dlog4j2.configurationFile="file:$here/log4j2.properties" -cp "$lib/*" "$@"
