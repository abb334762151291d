// Package mirror implements collaborative clusters. A Publisher keeps an index of a namespace's pins (see
// package pinindex) current under an IPNS name, and a Follower pins as much of such an index as its budget
// allows. Both run on the leader and change the pinset only through claims with keys of their own.
package mirror
