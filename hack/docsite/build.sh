#!/usr/bin/env bash
# Builds the Markdown pages into a static site in out/site. The pinned tools are installed once, into the user's cache.
set -euo pipefail
cd "$(dirname "$0")"

mermaid_version=11.17.2
mermaid_sha256=6ad2f42c3fc26bbf9e45cbb6d11898972573ea52b33a5f4ff51952899f950ffd

if ! python3 -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 15))' 2>/dev/null || ! type npm &>/dev/null; then
  echo "NOT RUN: the site needs Python 3.15 or newer with venv, and npm"
  exit 3
fi

sha256() { python3 -c 'import hashlib, sys; print(hashlib.sha256(sys.stdin.buffer.read()).hexdigest())'; }

tools=${XDG_CACHE_HOME:-$HOME/.cache}/highwater/docsite/$mermaid_version-$(sha256 <requirements.txt | cut -c1-12)
if [[ ! -e $tools/installed ]]; then
  python3 -m venv --clear "$tools"
  "$tools/bin/pip" install --quiet --disable-pip-version-check --no-compile --no-deps -r requirements.txt
  archive=$tools/$(npm pack --loglevel=error --pack-destination "$tools" "mermaid@$mermaid_version")
  if [[ $(sha256 <"$archive") != "$mermaid_sha256" ]]; then
    echo "$archive does not match mermaid_sha256 in $0; check your npm registry" >&2
    exit 1
  fi
  tar -xzf "$archive" -C "$tools" --strip-components=2 package/dist/mermaid.min.js
  touch "$tools/installed"
fi

export NO_MKDOCS_2_WARNING=1 # MkDocs is pinned to version 1.
MERMAID_JS=$tools/mermaid.min.js PYTHONPYCACHEPREFIX=$tools/pycache "$tools/bin/mkdocs" build "$@"
echo "To read the site: python3 -m http.server --bind 127.0.0.1 --directory out/site"
