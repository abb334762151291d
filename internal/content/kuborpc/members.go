package kuborpc

// MembersHeader makes a cluster's proxy answer an offline block/stat for all its members instead of for one. A read
// cannot tell that, because it goes on searching the network for a block that no member has.
const MembersHeader = "X-Holdfast-Ask-Members"
