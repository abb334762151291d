package api

// FetchQuery asks a holder about its fetch of a DAG down to the depth of a pin mode.
type FetchQuery struct {
	Cid  Cid
	Mode PinMode
	// The answer lists up to Limit of the blocks that the fetch has stored, after the first Offset.
	Offset, Limit uint64
}

// FetchState is what a holder tells the other holders about its fetch, so that only one of them
// downloads content from outside the cluster. It is exchanged between peers only.
type FetchState struct {
	Stage  FetchStage
	Rate   uint64 // the holder's limit in bytes per second; 0: none
	Stored []Cid  // in order of arrival; a holder remembers only the latest few thousand
	Next   uint64 // the Offset of the blocks that follow Stored
}

// FetchStage says whether a holder is downloading content from outside the cluster.
type FetchStage uint8

// The stages. An unknown one counts as FetchIdle.
const (
	FetchIdle      FetchStage = iota // it has no such fetch, or the fetch is queued or uses members only
	FetchChoosing                    // it is asking the other holders for their stages
	FetchStarting                    // it has just requested its first blocks from outside
	FetchReceiving                   // blocks are arriving from outside
	FetchStalled                     // it has requested blocks from outside, and none are arriving
	FetchComplete                    // it has pinned the content
)
