#!/usr/bin/env bash
# alerts-test.sh: Prometheus' own tool reads the alerts, and plays test/monitoring/alerts.yaml against them.
set -euo pipefail
cd "$(dirname "$0")/.."
if ! command -v promtool >/dev/null; then
  echo "NOT RUN: promtool is not installed (Debian has it in the package prometheus)"
  exit 3
fi
promtool check rules config/prometheus/rules.yaml
promtool test rules test/monitoring/alerts.yaml
