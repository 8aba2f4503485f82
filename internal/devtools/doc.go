// Package devtools is the root of a module for this project's own tests and generators. It is
// separate, so that their libraries do not become dependencies of users.
package devtools
