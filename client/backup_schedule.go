package client

import (
	"context"
	"encoding/json"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// SetBackupSchedule sets the schedule of content backups, or changes the options that req gives. The archive must exist.
func (c *Client) SetBackupSchedule(ctx context.Context, req api.BackupScheduleRequest) (api.BackupStatus, error) {
	body, err := json.Marshal(req)
	if err != nil {
		return api.BackupStatus{}, err
	}
	return invoke(ctx, c.sender, ops.SetBackupSchedule, ops.ScheduleBody{JSON: body, Reset: req.Reset})
}

// RemoveBackupSchedule removes the schedule, or returns an error with code not_found. The snapshots stay.
func (c *Client) RemoveBackupSchedule(ctx context.Context) error {
	return perform(ctx, c.sender, ops.RemoveBackupSchedule, operation.None{})
}

// RunBackupSchedule requests a scheduled backup now. It has ended when the status is no longer Pending.
func (c *Client) RunBackupSchedule(ctx context.Context) (api.BackupStatus, error) {
	return invoke(ctx, c.sender, ops.RunBackupSchedule, operation.None{})
}

// BackupStatus returns the schedule of content backups, its last outcome and its progress.
func (c *Client) BackupStatus(ctx context.Context) (api.BackupStatus, error) {
	return invoke(ctx, c.sender, ops.BackupStatus, operation.None{})
}
