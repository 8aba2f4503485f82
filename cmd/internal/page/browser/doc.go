// Package browser tests the page in Chromium. It is a separate module, so that its dependencies do
// not become dependencies of paxoscommit.
package browser
