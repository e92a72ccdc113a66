/*
 * options - what the command line asks for.
 */
#ifndef GATEWAY_OPTIONS_H
#define GATEWAY_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gateway/endpoint.h"
#include "gateway/keep_alive.h"

/* Where to listen. */
struct port {
	struct endpoint at;
	bool is_tcp;        /* for Event Store's TCP protocol; else for HTTP */
	bool is_optional;   /* a default, whose port may be in use */
	bool is_plain;      /* even if the node has a certificate */
	bool names_proxies; /* if only as "none" */
	struct network *proxies; /* whose connections have a PROXY header */
	size_t nproxies;
};

struct options {
	struct port *ports;
	size_t nports;
	bool names_http, names_tcp; /* else they have their usual ports */
	char **workers;             /* paths of their sockets, borrowed */
	size_t nworkers;
	const char *http_socket; /* NULL: none; borrowed */
	const char *http_url;    /* likewise */
	const char *config;      /* likewise */
	bool is_insecure, is_dry_run;
	uint32_t max_connections;
	uint32_t max_calls;
	uint32_t max_unread_mib;
	uint32_t silence_ms;
	struct keep_alive_limits ping;      /* HTTP/2 */
	struct keep_alive_limits heartbeat; /* the TCP protocol */
	uint32_t request_ms;
	uint32_t stall_ms;
	uint32_t max_handshakes;
	uint32_t handshake_ms;
};

enum options_action {
	OPTIONS_RUN,
	OPTIONS_HELP,
	OPTIONS_VERSION,
	OPTIONS_WRONG /* the reason was printed on standard error */
};

/* Pair with options_fini(), whatever it returns. */
enum options_action options_read(struct options *, int argc, char **argv);

void options_fini(struct options *);

/* What --help prints. */
extern const char options_usage[];

#endif
