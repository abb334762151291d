package ops

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// maxScheduleBytes leaves room in the schedule's record for its state.
const maxScheduleBytes = 24 << 10

var (
	backupScheduleErrors = route.WithCodes(route.WriteErrors, api.CodeUnsupported)

	sampleBackupStatus = api.BackupStatus{Next: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), Schedule: &api.BackupSchedule{
		Target: "/mnt/backup", Archive: "5f0c3a9e7b1d4c628e90a1b2c3d4e5f6", EverySeconds: 86400, Keep: api.BackupRetention{Daily: 7}}}
)

// ScheduleBody is an api.BackupScheduleRequest as JSON. It must not be logged.
type ScheduleBody struct {
	JSON  api.PrivateKey
	Reset api.Reset `json:",omitzero" codec:",omitempty"`
}

// Decode returns the request in the body. Errors: invalid, too_large.
func (b ScheduleBody) Decode() (req api.BackupScheduleRequest, err error) {
	if len(b.JSON) > maxScheduleBytes {
		return req, api.Errorf(api.CodeTooLarge, "the schedule has more than %d bytes; give only the certificate that the server needs, or fewer recipients", maxScheduleBytes)
	}
	decoder := json.NewDecoder(bytes.NewReader(b.JSON))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&req); err != nil {
		return req, api.Errorf(api.CodeInvalid, "the body is not a backup schedule in JSON: %w", err)
	} else if !json.Valid(b.JSON) {
		return req, api.Errorf(api.CodeInvalid, "the body continues after the backup schedule; send one JSON object")
	}
	req.Reset = b.Reset
	return req, nil
}

// SetBackupSchedule stores the schedule.
var SetBackupSchedule = operation.Op[ScheduleBody, api.BackupStatus]{
	Name: "BackupSchedule.Set", Roles: operation.Members, Since: api.BackupScheduleSince,
	Method: "POST", Path: "/backup/schedule", Scope: api.ScopeAdmin, Audited: true, Strict: true, NoStore: true,
	Summary: "Sets or changes the schedule of content backups, if the leader can write to the archive. The archive must exist. " +
		"A field that is absent, empty or 0 keeps its value. A cluster with IPNS keys or webhooks needs `recipients` or `skip_secrets`. " +
		"A scheduled backup in progress starts again with the new settings.",
	Params: param.List[ScheduleBody]{
		param.Query("clear", param.Commas(route.Names, param.OneOf(api.BackupScheduleOptions()...)), func(b *ScheduleBody) *[]string { return &b.Reset.Clear },
			"the options to reset: "+strings.Join(api.BackupScheduleOptions(), ", ")),
		param.Query("replace-options", param.Bool, func(b *ScheduleBody) *bool { return &b.Reset.All },
			"reset every option that the body does not give"),
	},
	Body: &operation.Body[ScheduleBody]{Limit: maxScheduleBytes, Example: "--data-binary @schedule.json",
		Description: "A JSON object with the fields of `schedule` in the response and, for a bucket, `credentials`: " +
			"an object with `access_key`, `secret_key` and optionally `session_token`.",
		Field: func(b *ScheduleBody) *[]byte { return (*[]byte)(&b.JSON) }},
	Errors: route.WithCodes(backupScheduleErrors, api.CodeTooLarge), Sample: sampleBackupStatus,
}

// RemoveBackupSchedule removes the schedule.
var RemoveBackupSchedule = operation.Op[operation.None, operation.None]{
	Name: "BackupSchedule.Remove", Roles: operation.Members, Since: api.BackupScheduleSince,
	Method: "DELETE", Path: "/backup/schedule", Scope: api.ScopeAdmin, Audited: true, Strict: true, Retry: operation.Removal,
	Summary: "Removes the schedule with its credentials, and stops its backup. The snapshots stay.",
	Errors:  route.WithCodes(backupScheduleErrors, api.CodeNotFound),
}

// RunBackupSchedule requests a backup.
var RunBackupSchedule = operation.Op[operation.None, api.BackupStatus]{
	Name: "BackupSchedule.Run", Roles: operation.Members, Since: api.BackupScheduleSince,
	Method: "POST", Path: "/backup/schedule/run", Scope: api.ScopeAdmin, Audited: true, Strict: true, NoStore: true,
	Summary: "Makes the leader start a scheduled backup now, or after the one in progress. It does not wait for it.",
	Errors:  route.WithCodes(backupScheduleErrors, api.CodeNotFound), Sample: sampleBackupStatus,
}

// BackupStatus describes the scheduled backups. Only the leader knows their progress.
var BackupStatus = operation.Op[operation.None, api.BackupStatus]{
	Name: "BackupSchedule.Status", Roles: operation.Members, Since: api.BackupScheduleSince,
	Method: "GET", Path: "/backup/status", Scope: api.ScopeAdmin, Strict: true, NoStore: true,
	Summary: "Returns the schedule of content backups, its last outcome and its progress.",
	Errors:  []api.Code{api.CodeNoLeader, api.CodeUnsupported}, Sample: sampleBackupStatus,
}
