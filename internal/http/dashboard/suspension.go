package dashboard

func (v *request) suspendNamespace() error {
	ctx, cancel := v.context()
	defer cancel()
	namespace, err := v.client.SuspendNamespace(ctx, v.r.PathValue("name"), v.field("reason"))
	if err != nil {
		return err
	}
	return v.redirect("/ui/namespaces/"+namespace.Name, "namespace-suspend")
}

func (v *request) resumeNamespace() error {
	ctx, cancel := v.context()
	defer cancel()
	namespace, err := v.client.ResumeNamespace(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	return v.redirect("/ui/namespaces/"+namespace.Name, "namespace-resume")
}
