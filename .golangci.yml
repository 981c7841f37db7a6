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
    depguard:
      rules:
        cores:
          files: ["**/pkg/quorum/raft/**", "**/pkg/quorum/controller/**", "**/pkg/replication/**", "**/pkg/epoch/**", "**/pkg/metadata/**", "**/pkg/group/**", "**/pkg/kafka/journal/**", "**/pkg/kafka/fetchstream/**", "**/pkg/kafka/topicregex/**", "**/pkg/txn/**", "**/pkg/share/**"]
          list-mode: lax
          deny:
            - {pkg: os, desc: a core has no disk}
            - {pkg: net, desc: a core has no network}
            - {pkg: sync, desc: a core is single-threaded}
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
        path-except: ^(pkg/(quorum/raft|quorum/controller|replication|epoch|metadata|group)|pkg/kafka/journal|pkg/kafka/fetchstream|pkg/kafka/topicregex|pkg/txn|pkg/share)/
        text: a core
      - linters: [forbidigo]
        path-except: (_test\.go$|^test/)
        text: a test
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
