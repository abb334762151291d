package ops

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// All lists the operations, for the references.
var All = []operation.Declaration{
	Drain, Repair, Maintain, Rebalance, Policy,
	Disks,
	Scrub, Prove, Usage, RepoGC, NodePins, RemoveNodePin, HandOver,
	ID, Version, Peers, RemovePeer, RemovalWarnings, Promote, Demote, AutoRole, TransferLeadership,
	Alerts, ConnectGraph, Bandwidth, MetricNames, Metrics, CheckHealth, Overview, Workers, DebugBundle,
	Namespaces, Namespace, CreateNamespace, UpdateNamespace, ImportNamespace, RemoveNamespace, UsageReport, UsageReports,
	SuspendNamespace, ResumeNamespace,
	Trash, RestoreTrash, PurgeTrash, RestoreEntries, PurgeEntries,
	CreateToken, Tokens, RevokeToken, PutToken, RemoveToken, DelegateToken, UseTokens,
	Audit, RecordAudit,
	RotateSecret, SecretStatus,
	TakeTraffic, CollectTraffic, LastGC, SearchBlocks,
	SetBackupSchedule, RemoveBackupSchedule, RunBackupSchedule, BackupStatus,
	ChangeRecord,
	Settings, ChangeSettings,
	Convert, LeaseShards, PlaceShard, PinShard, PinStripe, ReportBuild,
	SyncVersions, SyncOptions, SaveSyncOptions, SyncCheck, SyncLinks, SyncUpload, SyncPromote, SyncRetire, SyncDropParts,
	BackupPinset, BackupSecrets, BackupBlocks,
	RestoreTenants, RestoreCheck, RestoreBlocks, RestoreRecords, RestoreContent, RestoreSecrets, PlaceRestored,
	Deny, DenyRules, RemoveDenyRule, Claimants, RemoveClaims,
	DenyTarget, DenyName, SearchClaims, SuspendSites,
	CreateWebhook, Webhooks, Webhook, WebhookFailures, TestWebhook, RetryWebhook, RemoveWebhook, PutWebhook,
	AddFollow, Follows, Follow, CheckFollow, RemoveFollow,
	FollowSteps[api.FollowOpAdd], FollowSteps[api.FollowOpCheck], FollowSteps[api.FollowOpRemove], FollowSteps[api.FollowOpHealth],
	Publish, Publications, Unpublish, Rekey, AdoptName,
	Name, PublishName,
	OwnedNames, OwnedName, CreateOwnedName, ImportOwnedName, PublishOwnedName, RenameOwnedName, ExportOwnedName, RemoveOwnedName,
	PinOrbitDB, OrbitDBs, OrbitDB, UnpinOrbitDB,
	ConfirmUnpins, RecoverAll, Recover, Status, Allocation, Explain,
	Allocations, Statuses, Changes, Uploads, SortedPins,
	CreateDownloadLink, DownloadLinks, RevokeDownloadLink, PutDownloadLink, RemoveDownloadLink,
}
