// Package validate tests the files in deploy/ without a cluster or a container runtime. It parses
// them with the libraries of Kubernetes and Compose, and runs their serve commands as local
// processes. It is a module of its own, so that users do not depend on those libraries.
package validate
