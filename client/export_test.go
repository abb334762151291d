package client

// RetryAtOnce removes the backoff between retries.
func (c *Client) RetryAtOnce() {
	c.retry.initialBackoff, c.retry.maxBackoff, c.retry.attempts = 0, 0, 3
}
