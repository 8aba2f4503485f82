// Package deploy tests the files in deploy/ without a cluster or a container runtime. It parses
// them with the libraries of Kubernetes and Compose, and runs their serve commands as local
// processes.
package deploy
