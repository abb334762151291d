package telemetry

var zoneDefs = []metricDef{
	{"holdfast_zone_loss_writes_continue", gauge, "1 if writes would continue without the zone. Only the leader has it.", []string{"domain"},
		moves.each(func(m *Moves, emit emit) {
			for _, z := range m.Zones {
				value := 0.0
				if z.WritesContinue {
					value = 1
				}
				emit(value, z.Zone)
			}
		})},
	{"holdfast_zone_loss_unreadable_pins", gauge, "Pins that the loss of the zone would make unreadable. Only the leader has it, once they are counted.", []string{"domain"},
		moves.each(func(m *Moves, emit emit) {
			for _, z := range m.Zones {
				if z.UnreadablePins != nil {
					emit(float64(*z.UnreadablePins), z.Zone)
				}
			}
		})},
}
