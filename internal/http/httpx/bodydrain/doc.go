// Package bodydrain makes sure that a client that is still uploading receives an early response.
package bodydrain
