package pinlist_test

import (
	"strings"
	"testing"
)

// A column or key is obeyed or refused, unless it is known to describe the content only.
func TestColumnsAreObeyedOrRefused(t *testing.T) {
	const three = ` {"cid":"$A","replication_factor_min":3,"replication_factor_max":3}`
	for text, want := range map[string][]string{
		"cid,replicas\n$A,3":        {"2" + three},
		"cid,Copies,Size\n$A,3,1":   {"2" + three, "warning: these columns are ignored"},
		`{"cid":"$A","replicas":3}`: {"1" + three},

		"cid,retention\n$A,1y\n$B,2y":                                     {`fatal: line 1: the column "retention" is not known`},
		"cid,allocations\n$A,peer0":                                       {`fatal: line 1: the column "allocations" is not known`},
		"CID,list of 2024\ncid,name\n$A,a":                                {`3 {"cid":"$A","name":"a"}`},
		`{"cid":"$A","replcation":3}`:                                     {`1 error: the key "replcation" is not known`},
		`{"cids":["$A"],"replicas":3}`:                                    {`1 error: the key "replicas" beside "cids"`},
		`{"cid":"$A","allocations":["p"]}`:                                {`1 error: the key "allocations" is not known`},
		`{"count":1,"rows":[{"ipfs_pin_hash":"$A","added_next_year":1}]}`: {`1 {"cid":"$A"}`, `warning: the key "added_next_year" is ignored`},

		"cid,metadata,meta-n\n$A,\"{\"\"k\"\":1}\",2\n$B,text":            {`2 {"cid":"$A","metadata":{"k":"1","n":"2"}}`, `3 error: column "metadata"`},
		"cid\tmetadata\n$A\t{\"name\":\"a\",\"keyvalues\":{\"k\":\"v\"}}": {`2 {"cid":"$A","name":"a","metadata":{"k":"v"}}`},

		"cid,namespace\n$A,acme\n$B,default":                   {`2 error: the entry is of the namespace "acme"`, `3 {"cid":"$B"}`},
		`{"cid":"$A","namespace":"acme"}`:                      {`1 error: the entry is of the namespace "acme"`},
		`{"hash":"$A","namespace":"acme"}`:                     {`1 error: the entry is of the namespace "acme"`},
		`{"cid":"$A","type":"pin","allocations":["p"]}`:        {`1 {"cid":"$A"`},
		`{"cid":"$A","name":"a","metadata":{"namespace":"a"}}`: {`1 {"cid":"$A","name":"a"`},
	} {
		check(t, text, read(strings.NewReader(expand(text))), want)
	}
}
