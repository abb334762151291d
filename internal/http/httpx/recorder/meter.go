package recorder

import "context"

// Meter is middleware that bills the body of one response. Handlers tell it what they serve before they write.
type Meter interface {
	// Download says that the body is content for the caller or the download link in ctx.
	Download(ctx context.Context)
	// Site says that the gateway resolves an IPNS name or a domain on its way to the content.
	Site(name string)
}

type meterKey struct{}

// WithMeter returns the context of a request whose response m bills.
func WithMeter(ctx context.Context, m Meter) context.Context {
	return context.WithValue(ctx, meterKey{}, m)
}

// NoteDownload calls Download on the request's Meter, if it has one.
func NoteDownload(ctx context.Context) {
	if m, ok := ctx.Value(meterKey{}).(Meter); ok {
		m.Download(ctx)
	}
}

// NoteSite calls Site on the request's Meter, if it has one.
func NoteSite(ctx context.Context, name string) {
	if m, ok := ctx.Value(meterKey{}).(Meter); ok {
		m.Site(name)
	}
}
