// Package show formats the results of cluster-ctl commands as text or JSON.
package show
