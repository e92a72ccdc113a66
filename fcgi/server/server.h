/*
 * server - what all threads of a worker share.
 */
#ifndef FCGI_SERVER_SERVER_H
#define FCGI_SERVER_SERVER_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/server/limits/open_files.h"
#include "store/process/ipc/reset_link.h"

struct response_cache;
struct auth;
struct clients;
struct conf;
struct connections;
struct front_trust;
struct otlp_exporter;
struct output_budget;
struct suspension;
struct pending_writes;
struct refusals;
struct store;
struct tokens;

struct server {
	const struct conf *conf;
	int64_t started; /* ticks since 1970 */
	struct store *store;
	struct auth *auth;
	struct tokens *tokens;         /* NULL: no issuer is configured */
	struct clients *clients;       /* callers; NULL: none is recorded */
	int consumer_locks;            /* see consumer_locks.h; may be -1 */
	atomic_bool has_freed_much;    /* since the worker gave back memory */
	atomic_bool stopping;          /* finish what is in hand */
	atomic_bool has_accounts;      /* users_begin() is through */
	_Atomic uint64_t next_id;      /* of a request that has none */
	struct suspension *suspension; /* requests that wait */
	struct pending_writes *writes; /* those that the writer has */
	struct output_budget *output_budget;
	_Atomic size_t input_bytes; /* these two: see input_budget.h */
	atomic_uint held_threads;
	struct response_cache *responses;
	struct connections *connections;
	struct open_files files;
	struct refusals *refusals;
	struct front_trust *front_trust; /* NULL: nobody is trusted */
	struct otlp_exporter *otlp;      /* may be NULL */
	int listen_fd;
	enum reset_right reset_right;
};

#endif
