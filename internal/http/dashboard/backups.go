package dashboard

func (v *request) backups() error {
	ctx, cancel := v.context()
	defer cancel()
	status, err := v.client.BackupStatus(ctx)
	if err != nil {
		return err
	}
	return render(v, view{Template: "backups", Title: "Backups", Section: "backups", Live: true, Address: "/ui/backups"}, status)
}

func (v *request) runBackup() error {
	ctx, cancel := v.context()
	defer cancel()
	if _, err := v.client.RunBackupSchedule(ctx); err != nil {
		return err
	}
	return v.redirect("/ui/backups", "backup-run")
}
