package main

import (
	"strconv"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// pinTable is show.PinListing for a terminal, with the complete copies beside the wanted ones.
func pinTable(namespaces bool) show.Listing[copies.Summary] {
	pins := show.PinListing(namespaces)
	table := show.Listing[copies.Summary]{Empty: pins.Empty}
	for _, of := range pins.Columns {
		column := show.Column[copies.Summary]{Name: of.Name, Fit: of.Fit, Cell: func(s copies.Summary) string { return of.Cell(s.Pin) }}
		if of.Name == copies.WantedColumn {
			column.Name, column.Cell = "COPIES", func(s copies.Summary) string { return completeCopies(s) + " of " + of.Cell(s.Pin) }
		}
		table.Columns = append(table.Columns, column)
	}
	return table
}

// completeCopies returns their number, or ? if the status does not have the pin.
func completeCopies(s copies.Summary) string {
	if s.Total() == s.Releasing && s.Info().Created.IsZero() {
		return "?"
	}
	return strconv.Itoa(s.Complete)
}

// describeCopies does not claim that a peer has all of a pin that is in shards.
func describeCopies(s copies.Summary) string {
	if s.Pin.RootOnly() {
		return "In shards, as safe as this many complete copies: " + completeCopies(s)
	}
	return "Complete copies: " + completeCopies(s)
}
