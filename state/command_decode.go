package state

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// decodeCommand decodes data into the empty command c, which then aliases data. An error is fatal:
// the command is corrupt or was written by a newer release.
func decodeCommand(c *statepb.Command, data []byte, known uint32) error {
	if err := c.UnmarshalVTUnsafe(data); err != nil {
		return fmt.Errorf("decode command: %w", err)
	}
	if c.Version == 0 || c.Version > known {
		return fmt.Errorf("command has version %d, but this release supports versions 1 to %d", c.Version, known)
	}
	var some [8]proto.Message // avoids an allocation for most commands
	parts := appendParts(append(some[:0], c), c)
	if len(parts) == 1 {
		return fmt.Errorf("command has an unknown operation")
	}
	for _, part := range parts {
		if m := part.ProtoReflect(); !m.IsValid() {
			return fmt.Errorf("command is missing its %s", m.Descriptor().Name())
		} else if len(m.GetUnknown()) > 0 {
			return fmt.Errorf("command has an unknown field in %s", m.Descriptor().Name())
		}
	}
	// Reject a command that uses a feature newer than its version: an older release would fail on it,
	// and all replicas must agree.
	if v := requiredVersion(c); v > c.Version {
		return fmt.Errorf("command has version %d but uses a feature of version %d", c.Version, v)
	}
	return nil
}

// appendParts appends the messages nested in a command, for validation. A required message is
// appended even if it is nil, so that the caller notices.
func appendParts(parts []proto.Message, c *statepb.Command) []proto.Message {
	switch op := c.Op.(type) {
	case *statepb.Command_Pin:
		parts = appendActor(appendPin(append(parts, op.Pin), op.Pin.Pin), op.Pin.By)
		parts = appendSharding(parts, op.Pin.Sharding)
	case *statepb.Command_Unpin:
		parts = appendActor(append(parts, op.Unpin), op.Unpin.By)
	case *statepb.Command_Stripe:
		parts = append(parts, op.Stripe)
		for _, pin := range op.Stripe.Shards {
			parts = appendPin(parts, pin)
		}
	case *statepb.Command_PutMember:
		parts = append(parts, op.PutMember)
	case *statepb.Command_RemoveMember:
		parts = append(parts, op.RemoveMember)
	case *statepb.Command_CreateToken:
		parts = append(parts, op.CreateToken)
	case *statepb.Command_Join:
		parts = append(parts, op.Join, op.Join.Member)
	case *statepb.Command_InitCluster:
		parts = append(parts, op.InitCluster, op.InitCluster.Member)
	case *statepb.Command_SetRole:
		parts = append(parts, op.SetRole)
	case *statepb.Command_RaiseVersion:
		parts = append(parts, op.RaiseVersion)
	case *statepb.Command_SetDraining:
		parts = append(parts, op.SetDraining)
	case *statepb.Command_SetMaintenance:
		if parts = append(parts, op.SetMaintenance); op.SetMaintenance.GetSpan() != nil {
			parts = append(parts, op.SetMaintenance.Span)
		}
	case *statepb.Command_SetRebalance:
		parts = append(parts, op.SetRebalance, op.SetRebalance.GetRebalance())
		for _, share := range op.SetRebalance.GetRebalance().GetShares() {
			parts = append(parts, share)
		}
	case *statepb.Command_SetPolicy:
		parts = append(parts, op.SetPolicy, op.SetPolicy.GetPolicy())
	case *statepb.Command_SettlePins:
		parts = appendEach(append(parts, op.SettlePins), op.SettlePins.Outcomes)
	case *statepb.Command_RenewEventIds:
		parts = append(parts, op.RenewEventIds)
	case *statepb.Command_RecordEvents:
		parts = append(parts, op.RecordEvents)
		for _, event := range op.RecordEvents.Events {
			parts = append(parts, event, event.Details)
		}
	default:
		return appendNamespaceParts(parts, c)
	}
	return parts
}

// appendNamespaceParts is appendParts for the operations on claims, namespaces, API tokens and the audit
// log.
func appendNamespaceParts(parts []proto.Message, c *statepb.Command) []proto.Message {
	switch op := c.Op.(type) {
	case *statepb.Command_Claim:
		parts = appendActor(appendEach(append(parts, op.Claim), op.Claim.Delete), op.Claim.By)
		parts = appendSharding(parts, op.Claim.Sharding)
		if op.Claim.Pin != nil {
			parts = appendPin(parts, op.Claim.Pin)
		}
		for _, claim := range op.Claim.Put {
			if parts = appendPin(append(parts, claim), claim.Options); claim.Trashed != nil {
				parts = append(parts, claim.Trashed)
			}
		}
	case *statepb.Command_Record:
		if parts = appendActor(append(parts, op.Record), op.Record.By); op.Record.Unclaim != nil {
			parts = appendParts(parts, &statepb.Command{Op: &statepb.Command_Claim{Claim: op.Record.Unclaim}})
		}
	case *statepb.Command_SetSizes:
		parts = appendEach(append(parts, op.SetSizes), op.SetSizes.Sizes)
	case *statepb.Command_PutNamespace:
		parts = appendEach(append(parts, op.PutNamespace, op.PutNamespace.By), op.PutNamespace.Days)
	case *statepb.Command_RemoveNamespace:
		parts = append(parts, op.RemoveNamespace, op.RemoveNamespace.By)
	case *statepb.Command_PutApiToken:
		parts = append(parts, op.PutApiToken, op.PutApiToken.Token, op.PutApiToken.By)
		if upload := op.PutApiToken.Token.GetUpload(); upload != nil {
			parts = append(parts, upload)
		}
	case *statepb.Command_RemoveApiToken:
		parts = append(parts, op.RemoveApiToken, op.RemoveApiToken.By)
	case *statepb.Command_SuspendNamespace:
		parts = append(parts, op.SuspendNamespace, op.SuspendNamespace.By)
	case *statepb.Command_UseApiTokens:
		parts = append(parts, op.UseApiTokens)
	case *statepb.Command_Audit:
		parts = append(parts, op.Audit, op.Audit.By)
	case *statepb.Command_TrimAudit:
		parts = append(parts, op.TrimAudit)
	default:
		return appendWebhookParts(parts, c)
	}
	return parts
}

// appendWebhookParts is appendParts for the operations on webhooks.
func appendWebhookParts(parts []proto.Message, c *statepb.Command) []proto.Message {
	switch op := c.Op.(type) {
	case *statepb.Command_PutWebhook:
		parts = append(parts, op.PutWebhook, op.PutWebhook.Target, op.PutWebhook.By)
	case *statepb.Command_RetryWebhook:
		parts = append(parts, op.RetryWebhook, op.RetryWebhook.By)
	case *statepb.Command_RemoveWebhook:
		parts = append(parts, op.RemoveWebhook, op.RemoveWebhook.By)
	case *statepb.Command_WebhookProgress:
		parts = append(parts, op.WebhookProgress)
		for _, progress := range op.WebhookProgress.Webhooks {
			if parts = appendEach(append(parts, progress), progress.Put); progress.Status != nil {
				parts = append(parts, progress.Status)
			}
		}
	}
	return parts
}

func appendPin(parts []proto.Message, pin *statepb.Pin) []proto.Message {
	if pin.GetStripe() != nil {
		parts = append(parts, pin.Stripe)
	}
	return appendEach(append(parts, pin), pin.GetMetadata())
}

// appendActor appends by, the caller recorded for the audit log, unless it is nil.
func appendActor(parts []proto.Message, by *statepb.Actor) []proto.Message {
	if by == nil {
		return parts
	}
	return append(parts, by)
}

func appendEach[M proto.Message](parts []proto.Message, list []M) []proto.Message {
	for _, m := range list {
		parts = append(parts, m)
	}
	return parts
}
