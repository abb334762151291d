// Package route has the words in which the HTTP APIs tell of their routes, to documents and to who measures requests.
package route
