#include "config.h"

#include <stdio.h>
#include <string.h>

#include "fcgi/server/callers.h"
#include "fcgi/server/client_address.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/json/json.h"
#include "store/bdb/tables/consumers.h"

struct caller {
	struct clients_caller is;
	struct buf name; /* a buffer for it, and its address */
	char address[ADDRESS_TEXT_SIZE];
};

/* A proxy's port says nothing of the client behind it. */
static void
find_behind_proxy(const struct request *r, struct caller *c)
{
	struct address client, peer;

	client_address(r, &client);
	if (client_peer(r, &peer) && memcmp(&peer, &client, sizeof(peer)) == 0)
		return;
	address_print(c->address, &client);
	c->is.address = slice_str(c->address);
	c->is.port = 0;
}

/* The name is the caller's to free. */
static void
find_caller(const struct request *r, struct caller *c)
{
	int64_t port;

	*c = (struct caller){
	    .is.address = request_header(r, HEADER_REMOTE_ADDRESS)};
	c->is.name =
	    header_text(request_header(r, HEADER_CONNECTION_NAME), &c->name);
	if (buf_failed(&c->name))
		c->is.name = slice("", 0);
	if (r->who != NULL)
		c->is.login = identity_login(r->who);
	if (header_number(request_header(r, HEADER_REMOTE_PORT), &port))
		c->is.port = (uint32_t)port;
	if (r->server->conf->trusted_proxies.n > 0 &&
	    request_has(r, HEADER_FORWARDED_FOR))
		find_behind_proxy(r, c);
}

void
callers_record(const struct request *r)
{
	struct caller c;

	find_caller(r, &c);
	clients_record(r->server->clients, &c.is);
	buf_fini(&c.name);
}

void
callers_begin(struct request *r, const struct clients_about *about)
{
	struct caller c;

	r->meter.timed = TALLY_TIMED; /* it lasts as long as the client likes */
	if (r->caller != 0)
		return;
	find_caller(r, &c);
	r->caller = clients_begin(r->server->clients, &c.is, about);
	buf_fini(&c.name);
}

void
callers_end(struct request *r)
{
	if (r->caller != 0)
		clients_end(r->server->clients, r->caller);
	r->caller = 0;
}

void
callers_move(const struct request *r, uint64_t sent, int64_t held)
{
	clients_progress(r->server->clients, r->caller, sent, held);
}

/* Into an array of zeros. */
static void
copy_text(char *out, size_t size, struct slice text)
{
	text = json_utf8_prefix(text, size - 1);
	if (text.n > 0)
		memcpy(out, text.p, text.n);
}

void
callers_describe(const struct request *r, struct consumer_profile *p)
{
	struct caller c;
	size_t n;

	find_caller(r, &c);
	copy_text(p->name, sizeof(p->name), c.is.name);
	copy_text(p->login, sizeof(p->login), c.is.login);
	copy_text(p->from, CLIENTS_ADDRESS_SIZE, c.is.address);
	n = strlen(p->from);
	if (p->protocol != CONSUMER_HTTP)
		snprintf(p->from + n, sizeof(p->from) - n, ":%u", c.is.port);
	buf_fini(&c.name);
}
