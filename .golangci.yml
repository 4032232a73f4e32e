version: "2"
run:
  build-tags: [bench, clients, cluster, install, long, release, soak]
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - errcheck
    - errorlint
    - forbidigo
    - govet
    - ineffassign
    - misspell
    - nilerr
    - noctx
    - nolintlint
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unused
    - usetesting
  settings:
    errcheck:
      # Closing what was only read has nothing to report. The error of Sleep is that of the caller's context.
      exclude-functions:
        - (*os.File).Close
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*github.com/jackc/pgx/v5.Conn).Close
        - queenmq/store/delay.Sleep
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^fmt\.Print(|f|ln)$
          msg: only cmd prints; the rest logs or returns
        - pattern: ^context\.(Background|TODO)$
          msg: take the caller's context
        - pattern: ^time\.Sleep$
          msg: a test waits for the thing itself, or runs in testing/synctest
    staticcheck:
      # Style that moves words: comment forms, quick fixes, and errors that begin
      # with the name of a field.
      checks: [all, -QF*, -ST1000, -ST1003, -ST1005, -ST1016, -ST1020, -ST1021, -ST1022]
    nolintlint:
      require-explanation: true
      require-specific: true
    depguard:
      # cmd/arch_test.go says who imports whom; this keeps tests' tools out of what ships.
      rules:
        shipped:
          files: ["!$test", "!**/store/*test/**", "!**/internal/*test/**", "!**/accesstest/**", "!**/objectstest/**", "!**/internal/harness/**"]
          list-mode: lax
          deny:
            - pkg: testing
              desc: tests only
            - pkg: pgregory.net/rapid
              desc: tests only
            - pkg: go.uber.org/goleak
              desc: tests only
            - pkg: queenmq/store/storetest
              desc: tests only
  exclusions:
    rules:
      - linters: [forbidigo]
        text: only cmd prints
        path: ^cmd/|_test\.go$|^compat/(kafkanode|clients|pgmajors|internal/cluster)/run/|^compat/mutants/
      - linters: [forbidigo]
        text: take the caller's context
        path: ^cmd/|_test\.go$|^store/storetest/|/internal/(\w+test|harness)/|^compat/(kafkanode|clients|pgmajors|internal/cluster)/run/|^compat/(report|mutants)/main\.go$
      - linters: [forbidigo]
        text: a test waits
        path-except: _test\.go$
      # A server that outlives its starter's context is started without one.
      - linters: [noctx, usetesting]
        path: _test\.go$|^store/storetest/|/internal/(\w+test|harness)/|^compat/(kafkanode|broker)/
formatters:
  enable: [gofumpt, gci]
  settings:
    gci:
      sections: [standard, default, prefix(queenmq)]
    gofumpt:
      module-path: queenmq
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
