// Package statepb defines the protobuf encoding of the pinset's commands and stored values.
//
// After changing state.proto, run the following in the root of the
// repository, with protoc 21.12 (Debian's protobuf-compiler), protoc-gen-go
// v1.36.12 and protoc-gen-go-vtproto at the version of vtprotobuf in go.mod:
//
//	protoc --go_out=. --go_opt=module=github.com/holdfast-ipfs/holdfast --go-vtproto_out=. \
//	  --go-vtproto_opt=module=github.com/holdfast-ipfs/holdfast,features=marshal+unmarshal_unsafe+size \
//	  state/statepb/state.proto
//
// UnmarshalVTUnsafe aliases its input, which must not change while the message is
// in use.
//
// The generated files are committed, so that a clean clone builds.
package statepb
