// Package packaging holds the files that "make install" and "make dist" use, the container
// definitions and the Helm chart. "make install-test" and "make helm-test" run its tests. See
// docs/install.md and helm/queen/README.md.
package packaging
