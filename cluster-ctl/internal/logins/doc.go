// Package logins stores the clusters that 'cluster-ctl login' saves, with their credentials.
package logins
