#!/bin/sh
# The image's health check. It asks QUEEN_METRICS_ADDR if that is set, and otherwise each listener of
# QUEEN_HTTP_ADDR. A broker whose listeners all require a client certificate needs QUEEN_METRICS_ADDR.
set -fu

for listener in $(echo "${QUEEN_METRICS_ADDR:-${QUEEN_HTTP_ADDR:-127.0.0.1:6632}}" | tr , ' '); do
	address=${listener#*://}
	address=${address%/}
	case ${address%:*} in
	'' | 0.0.0.0 | '[::]') address=127.0.0.1:${address##*:} ;;
	esac
	# TLS comes first, because a TLS listener logs each request without it. The request holds no secret,
	# so the certificate, which rarely names this address, is not verified.
	for scheme in https http; do
		curl -fsSg --insecure --noproxy '*' --connect-timeout 5 --max-time 10 "$scheme://$address/readyz" && exit 0
	done
done
exit 1
