package main

import (
	"cmp"
	"math/big"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	monthLayout          = "2006-01"
	byteHoursPerGiBMonth = 730 << 30 // an average month has 730 hours
)

type invoice struct {
	Customer  string   `json:"customer"`
	Month     string   `json:"month"`
	ByteHours *big.Int `json:"byte_hours"`
	Cents     *big.Int `json:"cents"`
}

// invoices bills a month (UTC), by default the current one so far. A customer's token gets its own
// invoice, and an administrator's those of all customers.
func (s *service) invoices(r *http.Request) ([]invoice, error) {
	customer, err := s.customer(r)
	if err != nil {
		return nil, err
	}
	month := cmp.Or(r.URL.Query().Get("month"), time.Now().UTC().Format(monthLayout))
	first, err := time.Parse(monthLayout, month)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "invalid month; write it as 2030-01")
	}
	all := []invoice{}
	for report, err := range customer.UsageReports(r.Context(), first) {
		if err != nil {
			return nil, err
		}
		all = append(all, s.plan.bill(report, month))
	}
	return all, nil
}

// bill prices the days of a report that are in month, rounding up to a cent.
func (p plan) bill(report api.UsageReport, month string) invoice {
	byteHours := new(big.Int)
	for _, day := range report.Days {
		if strings.HasPrefix(day.Day, month) {
			byteHours.Add(byteHours, new(big.Int).SetUint64(day.ByteHours))
		}
	}
	cents := new(big.Int).Mul(byteHours, new(big.Int).SetUint64(p.centsPerGiBMonth))
	cents.Add(cents, big.NewInt(byteHoursPerGiBMonth-1)).Div(cents, big.NewInt(byteHoursPerGiBMonth))
	return invoice{Customer: report.Namespace, Month: month, ByteHours: byteHours, Cents: cents}
}
