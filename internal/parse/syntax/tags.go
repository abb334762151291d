package syntax

import (
	"fmt"
	"regexp"
	"strings"
)

// List splits text at commas, trims the items and drops empty ones. The result is never nil.
func List(text string) []string {
	items := []string{}
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// nextTag matches a space or semicolon that is followed by another tag, and so is not part of a value.
var nextTag = regexp.MustCompile(`[\s;]+(\pL[\pL\d_./-]*(?:=|:[^/]))`)

// splitTags splits at commas, and at spaces and semicolons between two tags.
func splitTags(text string) []string {
	var tags []string
	for _, item := range List(text) {
		// The search starts inside the first value: in "host: a:1" the space separates nothing.
		value := strings.TrimLeft(item[strings.IndexAny(item, "=:")+1:], " \t")
		tags = append(tags, List(item[:len(item)-len(value)]+nextTag.ReplaceAllString(value, ",$1"))...)
	}
	return tags
}

// Tags parses the tags of a peer: NAME=VALUE or NAME:VALUE, separated by commas, semicolons or spaces.
func Tags(text string) (map[string]string, error) {
	tags := map[string]string{}
	for _, tag := range splitTags(text) {
		at := strings.IndexAny(tag, "=:")
		if at <= 0 {
			return nil, fmt.Errorf("%q is not TAG=VALUE, such as zone=eu-1", tag)
		}
		name, value := strings.TrimSpace(tag[:at]), strings.TrimSpace(tag[at+1:])
		if other, ok := tags[name]; ok && other != value {
			return nil, fmt.Errorf("the tag %q has two values, %q and %q; a peer has one", name, other, value)
		}
		tags[name] = value
	}
	return tags, nil
}

// TagSelectors parses tags that select peers, written as for Tags, and returns each as
// NAME=VALUE. A name may be repeated. Text that is not a tag is returned unchanged for the
// caller's validation to report.
func TagSelectors(text string) []string {
	tags := splitTags(text)
	if len(tags) == 0 {
		return []string{text}
	}
	for i, tag := range tags {
		name, value, ok := strings.Cut(tag, "=")
		if !ok {
			name, value, ok = strings.Cut(tag, ":")
		}
		if ok {
			tags[i] = strings.TrimSpace(name) + "=" + strings.TrimSpace(value)
		}
	}
	return tags
}
