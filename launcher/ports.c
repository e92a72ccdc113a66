#include "config.h"

#include <errno.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "launcher/ports.h"
#include "lib/config/text.h"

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

	if (error == EADDRINUSE)
		refuse_port(p, option, address, port);
	/* The gateway may have a capability that rill lacks. */
	if (error != 0 && error != EACCES)
		console_die("cannot listen on %s: %s",
		    network_join(address, port), strerror(error));
}

static void
read_tcp_option(struct plan *p)
{
	const char *text = p->tcp.option;
	struct slice host;
	uint16_t port = 0;

	if (strchr(text, ':') == NULL)
		text = arena_printf(
		    strchr(p->listen, ':') != NULL ? "[%s]:%s" : "%s:%s",
		    p->listen, text);
	if (conf_text_is_address(text, &host, &port))
		p->tcp.address =
		    network_resolve(arena_printf("%.*s", (int)host.n, host.p));
	if (p->tcp.address == NULL)
		console_die("TCP must be a port, an IP address with a port, or "
			    "off, not '%s'",
		    p->tcp.option);
	p->tcp.port = port;
}

void
ports_choose(struct plan *p)
{
	require_port(p, "port", p->listen, p->port);
	if (strcmp(p->tcp.option, "off") == 0)
		return;
	if (*p->tcp.option != '\0') {
		read_tcp_option(p);
		if (p->tcp.port == p->port)
			refuse_port(p, "tcp", p->tcp.address, p->port);
		require_port(p, "tcp", p->tcp.address, p->tcp.port);
	} else if (p->port != PLAN_TCP_PORT &&
		   network_try_bind("127.0.0.1", PLAN_TCP_PORT) == 0) {
		p->tcp.address = "127.0.0.1";
		p->tcp.port = PLAN_TCP_PORT;
	}
}
