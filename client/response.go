package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/api"
)

// doJSON sends a call, decodes the response into out unless that is nil, and returns the response header.
func (s *sender) doJSON(ctx context.Context, k call, out any) (http.Header, error) {
	resp, err := s.do(ctx, k)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if out == nil {
		return resp.Header, nil
	}
	data, err := io.ReadAll(resp.Body)
	if err == nil {
		err = decode(data, out)
	}
	if err != nil {
		return nil, responseError(ctx, k, err)
	}
	return resp.Header, nil
}

// fetch sends a call and returns its decoded response.
func fetch[T any](ctx context.Context, s *sender, k call) (T, error) {
	var out T
	_, err := s.doJSON(ctx, k, &out)
	return out, err
}

// exec sends a call and discards its response.
func (s *sender) exec(ctx context.Context, k call) error {
	_, err := s.doJSON(ctx, k, nil)
	return err
}

// decode decodes one JSON value. It calls a json.Unmarshaler directly, which validates its own
// input, to skip the two extra scans of encoding/json.
func decode(data []byte, out any) error {
	if pin, ok := out.(*api.Pin); ok && new(api.PinReader).ReadPlain(bytes.TrimSuffix(data, []byte("\n")), pin) {
		return nil
	}
	var err error
	if unmarshaler, ok := out.(json.Unmarshaler); ok {
		err = unmarshaler.UnmarshalJSON(data)
	} else {
		err = json.Unmarshal(data, out)
	}
	if _, invalid := errors.AsType[*json.SyntaxError](err); invalid {
		// Unlike Unmarshal, a Decoder tells truncated input from invalid input.
		cause := json.NewDecoder(bytes.NewReader(data)).Decode(new(json.RawMessage))
		if errors.Is(cause, io.EOF) || errors.Is(cause, io.ErrUnexpectedEOF) {
			return io.ErrUnexpectedEOF
		}
	}
	return err
}

// listing returns an iterator that sends the call and yields the objects of the response stream. An
// error is yielded last, with a zero object.
func listing[T any](ctx context.Context, s *sender, k call) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var zero T
		resp, err := s.do(ctx, k)
		if err != nil {
			yield(zero, err)
			return
		}
		defer resp.Body.Close()
		err = decodeStream(ctx, k, resp, func(item T) bool { return yield(item, nil) })
		if err != nil && !errors.Is(err, errStopped) {
			yield(zero, err)
		}
	}
}

// errStopped signals that the caller stopped iterating.
var errStopped = errors.New("iteration stopped by the caller")

// decodeStream passes each line of a stream to each, and verifies that the stream ended properly.
func decodeStream[T any](ctx context.Context, k call, resp *http.Response, each func(T) bool) error {
	if body, ok := resp.Body.(*responseBody); ok {
		body.stopTimeout()
	}
	if resp.StatusCode == http.StatusNoContent {
		return nil
	}
	in := bufio.NewReaderSize(resp.Body, 64<<10)
	for {
		line, err := readLine(in)
		if err != nil && !errors.Is(err, io.EOF) {
			return responseError(ctx, k, err)
		}
		if len(line) > 0 {
			if ended, end := parseEndMark(line); ended {
				return end
			}
			var item T
			if err := decode(line, &item); err != nil {
				return responseError(ctx, k, err)
			}
			if !each(item) {
				return errStopped
			}
		}
		if err != nil {
			return checkTrailers(k, resp)
		}
	}
}

// endHeader set to "true" in a request asks for a final line that marks the end of the stream (the
// end mark); in a response it announces one.
const endHeader = "X-Stream-End"

// parseEndMark reports whether line is the end mark, and returns the error that it carries. No
// other stream object begins with the key "end".
func parseEndMark(line []byte) (bool, error) {
	if !bytes.HasPrefix(line, []byte(`{"end":`)) {
		return false, nil
	}
	var mark struct {
		Error *errorBody `json:"error"`
	}
	if err := json.Unmarshal(line, &mark); err != nil {
		return true, api.Errorf(api.CodeInternal, "decode the end of the response: %w", err)
	}
	if mark.Error == nil {
		return true, nil
	}
	return true, mark.Error.apiError()
}

// checkTrailers handles a stream that ended without an end mark. Older servers report the outcome
// in a trailer, which is empty on success. With neither, the response may be truncated.
func checkTrailers(k call, resp *http.Response) error {
	if err := trailerError(resp.Trailer); err != nil {
		return err
	}
	if resp.Header.Get(endHeader) == "" && len(resp.Trailer["X-Stream-Error"]) > 0 {
		return nil
	}
	return &api.Error{Code: truncationCode(k), Message: "the response to " + k.method + " " + k.path +
		" has no end mark: it was truncated, or a proxy dropped the trailers of an older peer"}
}

func trailerError(trailer http.Header) error {
	text, code := trailer.Get("X-Stream-Error"), api.Code(trailer.Get("X-Stream-Error-Code"))
	if text == "" {
		return nil
	}
	return &api.Error{Code: cmp.Or(code, api.CodeInternal), Message: text}
}

// responseError wraps an error that occurred while reading a response.
func responseError(ctx context.Context, k call, err error) error {
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	code := truncationCode(k)
	var e *api.Error
	var syntax *json.SyntaxError
	var kind *json.UnmarshalTypeError
	if errors.As(err, &e) || errors.As(err, &syntax) || errors.As(err, &kind) {
		code = api.CodeInternal
	}
	return api.Errorf(code, "read the response to %s %s: %w", k.method, k.path, err)
}

// truncationCode returns the error code for an incomplete response to k.
func truncationCode(k call) api.Code {
	if k.method != http.MethodGet {
		return api.CodeUnknownOutcome
	}
	return api.CodeUnavailable
}
