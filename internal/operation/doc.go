// Package operation lets an operation be declared once. Its REST route, the client's request, the entries in
// the references and, if it runs on the leader, the call between peers all derive from the declaration. The
// declarations are in the subpackage ops.
package operation
