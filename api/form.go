package api

// PromisesSince is the first command version in which a claim records its Form.
const PromisesSince uint32 = 18

// Form says how content is stored: FormWhole, FormShards, or an erasure code such as "4+2".
type Form string

// The forms without parity.
const (
	FormWhole  Form = "whole"  // each holder has all blocks
	FormShards Form = "shards" // each shard has its own replicas
)

// Code returns the erasure code of f, or "" if it is none.
func (f Form) Code() Erasure {
	if code := Erasure(f); code.Data() > 0 {
		return code
	}
	return ""
}

// Validate returns an error with the code invalid unless f is a form or empty.
func (f Form) Validate() error {
	if f == "" || f == FormWhole || f == FormShards || f.Code() != "" {
		return nil
	}
	return Errorf(CodeInvalid, "%.32q is not a form; use whole, shards, or an erasure code such as 4+2", f)
}
