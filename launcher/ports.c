#include "config.h"

#include <assert.h>
#include <errno.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/ports.h"
#include "lib/config/text.h"
#include "lib/json/object.h"
#include "lib/net/address.h"

static void
refuse_port(
    const struct plan *p, const char *option, const char *address, int port)
{
	const char *next =
	    arena_printf("%d", port < 65535 ? port + 1 : port - 1);

	if (p->as_kurrentdb)
		console_die(
		    "port %d of %s is in use; is KurrentDB still running, "
		    "or the service rill-gateway?",
		    port, address);
	console_die("port %d of %s is in use; choose another: %s", port,
	    address, plan_hint(p, option, next));
}

static void
require_port(
    const struct plan *p, const char *option, const char *address, int port)
{
	int error = network_try_bind(address, port);

	/*
	 * Settings are checked while the server that they replace still runs.
	 */
	if (error == EADDRINUSE && p->is_what_if)
		console_print(
		    "port %d of %s is in use, and must be free at the start",
		    port, address);
	else if (error == EADDRINUSE)
		refuse_port(p, option, address, port);
	/* The gateway may have a capability that rill lacks. */
	else if (error != 0 && error != EACCES)
		console_die("cannot listen on %s: %s",
		    network_join(address, port), strerror(error));
}

/* Returns its number. */
static int
open_free_port(struct plan *p, const char *address)
{
	int port = 0;
	const int fd = network_listen_anywhere(address, &port);

	if (fd < 0)
		console_die("cannot listen on a free port of %s: %m", address);
	assert(p->nlisteners < PLAN_MAX_LISTENERS);
	p->listeners[p->nlisteners++] = fd;
	return port;
}

static void
read_tcp_option(struct plan *p)
{
	const char *text = p->tcp.option;
	struct slice host;
	uint16_t port = 0;
	bool is_free;

	if (strchr(text, ':') == NULL)
		text = arena_printf(
		    strchr(p->listen, ':') != NULL ? "[%s]:%s" : "%s:%s",
		    p->listen, text);
	/* No address in the settings may have port 0. */
	if ((is_free = strcmp(strrchr(text, ':'), ":0") == 0))
		text = arena_printf("%.*s1", (int)strlen(text) - 1, text);
	if (conf_text_is_address(text, &host, &port))
		p->tcp.address =
		    network_resolve(arena_printf("%.*s", (int)host.n, host.p));
	if (p->tcp.address == NULL)
		console_die("TCP must be a port, an IP address with a port, or "
			    "off, not '%s'",
		    p->tcp.option);
	p->tcp.port = is_free ? 0 : port;
}

/*
 * The agent waits for a port that is in use, but it would never get this one.
 */
static void
check_cluster_port(const struct plan *p)
{
	const json_t *cluster = json_object_get(p->settings, "cluster");
	const char *key =
	    json_object_get(cluster, "bind") != NULL ? "bind" : "listen";
	const char *address;
	struct address numeric;
	struct slice host;
	uint16_t port;

	if (!conf_text_is_address(object_text(cluster, key), &host, &port) ||
	    (!address_parse(&numeric, host) && !slice_is(host, "localhost")))
		return;
	address = slice_is(host, "localhost")
		      ? "127.0.0.1"
		      : arena_printf("%.*s", (int)host.n, host.p);
	if (port == p->port &&
	    (strcmp(address, p->listen) == 0 || network_is_wildcard(address) ||
		network_is_wildcard(p->listen)))
		console_die("the cluster's \"%s\" has port %d, at which "
			    "clients connect; give it another, such as 7001",
		    key, port);
	if (p->is_what_if && network_try_bind(address, port) == EADDRINUSE)
		require_port(p, "port", address, port);
}

void
ports_choose(struct plan *p)
{
	if (p->port == 0)
		p->port = open_free_port(p, p->listen);
	else
		require_port(p, "port", p->listen, p->port);
	check_cluster_port(p);
	if (strcmp(p->tcp.option, "off") == 0)
		return;
	if (*p->tcp.option != '\0') {
		read_tcp_option(p);
		if (p->tcp.port == p->port)
			refuse_port(p, "tcp", p->tcp.address, p->port);
		if (p->tcp.port == 0)
			p->tcp.port = open_free_port(p, p->tcp.address);
		else
			require_port(p, "tcp", p->tcp.address, p->tcp.port);
	} else if (p->port != PLAN_TCP_PORT &&
		   network_try_bind("127.0.0.1", PLAN_TCP_PORT) == 0) {
		p->tcp.address = "127.0.0.1";
		p->tcp.port = PLAN_TCP_PORT;
	}
}
