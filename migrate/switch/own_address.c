#include "config.h"

#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/config/conf.h"
#include "lib/node_client/http.h"
#include "migrate/migration.h"
#include "migrate/options.h"
#include "migrate/switch/own_address.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/process/transaction.h"

#define PROBE_SECONDS 3

/* A transaction_f for a struct event_line.  ERR_OK: the store has that event.
 */
static enum err
find_event(struct txn *tx, void *line)
{
	const struct event_line *l = line;
	struct event here = {.number = l->event.number};
	struct page *page = page_new();
	struct stream_record r;
	enum err e = tbl_streams_get(tx, l->stream, &r);

	if (e == ERR_OK &&
	    (e = tbl_events_get(tx, page, r.id, &here)) == ERR_OK &&
	    (guid_cmp(&here.id, &l->event.id) != 0 ||
		here.created != l->event.created))
		e = ERR_NO_EVENT;
	page_free(&page);
	return e;
}

/* Only an address of this machine can be bound. */
static bool
is_this_machine(const char *node)
{
	const bool is_v6 = node[0] == '[';
	char *host = xstrndup(
	    node + is_v6, (size_t)(strrchr(node, ':') - node) - 2u * is_v6);
	struct addrinfo *found;
	bool is_here = false;
	int fd;

	if (getaddrinfo(host, NULL,
		&(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) == 0) {
		fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
		is_here =
		    fd >= 0 && bind(fd, found->ai_addr, found->ai_addrlen) == 0;
		if (fd >= 0)
			close(fd);
		freeaddrinfo(found);
	}
	free(host);
	return is_here;
}

static bool
has_own_port(const struct ctl_address *a, const char *url)
{
	const char *port = strrchr(url, ':');
	size_t i;

	for (i = 0; i < a->n && port != NULL; i++)
		if (strcmp(strrchr(a->nodes[i], ':'), port) == 0 &&
		    is_this_machine(a->nodes[i]))
			return true;
	return false;
}

/*
 * After a move both have the same events.  The old server may then still have
 * the port that is meant for Rill, but it does not have Rill's routes.
 */
bool
switch_has_own_port(
    struct ctl_http *http, const struct ctl_address *a, const struct conf *conf)
{
	struct ctl_call call = {.path = "/switch", .seconds = PROBE_SECONDS};

	return has_own_port(a, conf->url) &&
	       ctl_http_call(http, &call) == ERR_OK;
}

bool
switch_is_own_address(
    const struct migration *m, const struct migrate_event *first)
{
	struct event_line line;

	if (m->checkpoint.earlier[0] != '\0')
		return switch_has_own_port(
		    m->context.http, &m->address, m->options->conf);
	if (first == NULL)
		return false;
	line = first->line;
	return transaction_read(m->context.store, find_event, &line) == ERR_OK;
}
