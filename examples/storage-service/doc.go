// Storage-service is an example of a storage service on a Holdfast cluster. It signs up customers,
// hands out upload URLs and bills usage. It has no database: a customer is a namespace, and the
// cluster keeps the tokens, quotas and usage. See README.md.
package main
