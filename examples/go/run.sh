#!/bin/sh
# Needs 'cluster-service dev' and Go.
cd "$(dirname "$0")" && exec go run .
