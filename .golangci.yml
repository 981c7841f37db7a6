version: "2"
run:
  timeout: 30m
  # Two clones may be linted at once: the later one waits.
  allow-serial-runners: true
  build-tags: [kafkadecode, objstore]
linters:
  default: none
  enable:
    - asciicheck
    - bidichk
    - bodyclose
    - copyloopvar
    - depguard
    - durationcheck
    - errcheck
    - errorlint
    - forbidigo
    - ginkgolinter
    - govet
    - ineffassign
    - intrange
    - misspell
    - nolintlint
    - predeclared
    - revive
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    govet:
      enable-all: true
      disable: [fieldalignment, shadow]
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: var-naming
        - name: error-naming
        - name: receiver-naming
        - name: context-as-argument
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|After|AfterFunc|NewTimer|NewTicker|Sleep|Since|Until)$
          msg: a core is given its time
        # The functions of the global generator. Seeded generators and their methods are allowed.
        - pattern: ^rand\.(N|(Int|Uint|Float|ExpFloat|NormFloat)[0-9]*[Nn]?|Perm|Shuffle|Read|Seed)$
          pkg: ^math/rand(/v2)?$
          msg: a core's randomness is seeded by its owner
        - pattern: ^time\.Sleep$
          msg: a test waits on a condition; in a synctest bubble, use virtualtime.Sleep
    # The direction of imports, as drawn in docs/architecture.md. Tests are exempt.
    depguard:
      rules:
        pkg:
          files: ["${base-path}/pkg/**", "!${base-path}/pkg/highwatertest/**"]
          list-mode: lax
          allow:
            - github.com/highwater-io/highwater/pkg/
          deny:
            - {pkg: github.com/highwater-io/highwater, desc: pkg imports only pkg}
            - {pkg: os, desc: pkg opens no files}
            - {pkg: net$, desc: pkg opens no sockets}
        cores:
          files: ["${base-path}/pkg/epoch/**", "${base-path}/pkg/group/**", "${base-path}/pkg/kafka/**", "${base-path}/pkg/metadata/**", "${base-path}/pkg/mirror/**", "${base-path}/pkg/quorum/**", "${base-path}/pkg/replication/**", "${base-path}/pkg/share/**", "${base-path}/pkg/txn/**"]
          list-mode: lax
          deny:
            - {pkg: context, desc: a core does not wait}
            - {pkg: sync, desc: a core is single-threaded}
        engine:
          files: ["${base-path}/pkg/**", "${base-path}/internal/storage/**", "${base-path}/internal/wire/**", "${base-path}/internal/node/**", "${base-path}/cmd/node/**", "!${base-path}/pkg/highwatertest/**"]
          list-mode: lax
          deny:
            - {pkg: k8s.io/client-go, desc: nodes have no Kubernetes client}
            - {pkg: sigs.k8s.io/controller-runtime, desc: nodes have no Kubernetes client}
            - {pkg: github.com/highwater-io/highwater/api, desc: the engine does not know the operator or the plugin}
            - {pkg: github.com/highwater-io/highwater/controllers, desc: the engine does not know the operator or the plugin}
            - {pkg: github.com/highwater-io/highwater/internal/cli, desc: the engine does not know the operator or the plugin}
        storage:
          files: ["${base-path}/internal/storage/**"]
          list-mode: lax
          deny:
            - {pkg: github.com/highwater-io/highwater/internal/wire, desc: storage imports only pkg}
            - {pkg: github.com/highwater-io/highwater/internal/node, desc: storage imports only pkg}
        wire:
          files: ["${base-path}/internal/wire/**"]
          list-mode: lax
          deny:
            - {pkg: github.com/highwater-io/highwater/internal/storage, desc: wire imports only pkg}
            - {pkg: github.com/highwater-io/highwater/internal/node, desc: wire imports only pkg}
        operator:
          files: ["${base-path}/controllers/**"]
          list-mode: lax
          deny:
            - {pkg: github.com/highwater-io/highwater/internal/storage, desc: "the operator imports only api, pkg and wire"}
            - {pkg: github.com/highwater-io/highwater/internal/node, desc: "the operator imports only api, pkg and wire"}
            - {pkg: github.com/highwater-io/highwater/internal/cli, desc: "the operator imports only api, pkg and wire"}
        plugin:
          files: ["${base-path}/internal/cli/**"]
          list-mode: lax
          deny:
            - {pkg: github.com/highwater-io/highwater/internal/node, desc: the plugin does not link the node}
        api:
          files: ["${base-path}/api/**"]
          list-mode: lax
          allow:
            - github.com/highwater-io/highwater/api/
          deny:
            - {pkg: github.com/highwater-io/highwater, desc: users import the API types alone}
        product:
          files: ["${base-path}/cmd/**", "${base-path}/controllers/**", "${base-path}/internal/cli/**", "${base-path}/internal/node/**", "${base-path}/internal/storage/**", "${base-path}/internal/wire/**", "!**/*test/**", "!**/storeserver/**", "!**/fixture/**", "!${base-path}/cmd/highwater/**"]
          list-mode: lax
          deny:
            - {pkg: github.com/highwater-io/highwater/internal/localkube, desc: only tests and highwater dev use this}
            - {pkg: github.com/highwater-io/highwater/internal/testkit, desc: only tests and highwater dev use this}
            - {pkg: github.com/highwater-io/highwater/test/, desc: only tests and highwater dev use this}
  exclusions:
    generated: lax
    # Closing what was only read, and printing, can't be answered to any better.
    presets: [std-error-handling]
    rules:
      # In a group of constants "Name: meaning" reads better than a sentence for each.
      - linters: [revive]
        text: should be of the form
      # Each forbidigo message has its own scope, so no message may match both of these texts.
      - linters: [forbidigo]
        path-except: ^pkg/(epoch|group|kafka|metadata|mirror|quorum|replication|share|txn)/
        text: a core
      - linters: [forbidigo]
        path-except: (_test\.go$|^test/)
        text: a test
      # Benchmarks pace their loads in real time.
      - linters: [forbidigo]
        path: ^test/bench/
        text: a test
      # Inside the package, a selector names the part of the Log that owns the field.
      - linters: [staticcheck]
        path: ^internal/storage/log/
        text: QF1008
      # The e2e specs dot-import Ginkgo and Gomega outside _test files.
      - linters: [staticcheck]
        path: ^test/e2e/
        text: ST1001
      - linters: [depguard]
        path: _test\.go$
      - linters: [revive]
        path: _test\.go$
formatters:
  enable: [gofmt]
