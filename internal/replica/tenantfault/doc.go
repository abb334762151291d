// Package tenantfault tells the failing pins that only a tenant can fix from those that concern the
// cluster. A tenant is any namespace but the default one.
package tenantfault
