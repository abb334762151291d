package restapi

// Uploads serves upload URLs and resumable uploads.
type Uploads interface{}

func (s *server) uploadOperations() []operation { return nil }
