name: Set up Go and the API server
description: Installs Go and restores the build cache and the API server that the tests run.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: 1.27.x
        cache-dependency-path: "**/go.sum"
    - uses: actions/cache@v4
      with:
        path: ~/.cache/highwater
        key: apiserver-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('hack/kube/go.mod') }}
