#!/bin/sh
# Needs 'cluster-service dev' and Node.js 18 or later.
exec node "$(dirname "$0")/client.mjs"
