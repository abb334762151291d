// Package span marks the steps of a traced request. The current span travels in the context, so the
// code that marks a step needs neither a tracer nor OpenTelemetry. Without a span in the context,
// marking a step costs one context lookup.
package span
