package api

// AdministrationSince is the first version of the Raft log commands in which every peer enforces takedowns,
// suspensions and the scopes name and token, and can renew the cluster's IPNS names.
const AdministrationSince uint32 = 12
