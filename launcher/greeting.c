#include "config.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/dev_certificate.h"
#include "launcher/greeting.h"
#include "launcher/health.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "store/base/conf.h"
#include "store/base/guid.h"

static const char *
shell_quoted(const char *text)
{
	return arena_printf("'%s'", arena_replace(text, "'", "'\\''"));
}

static const char *
dev_authority(const struct plan *p)
{
	return arena_printf("%s/" DEV_CERTIFICATE_FOLDER "/ca.crt", p->data);
}

static bool
has_own_password(const struct plan *p)
{
	return getenv(CONF_ADMIN_PASSWORD) != NULL ||
	       p->move.has_kurrentdbs_data;
}

static const char *
admin_login(const struct plan *p)
{
	return has_own_password(p) ? "admin:PASSWORD" : "admin:changeit";
}

/* Node.js does not verify an IP address in place of a name. */
static void
greet_grpc(const struct plan *p)
{
	const char *host = p->local, *login = "", *query = "tls=false";

	if (plan_has_tls(p)) {
		login = arena_printf("%s@", admin_login(p));
		query = "tls=true";
	}
	if (p->is_dev) {
		host = strcmp(host, "127.0.0.1") == 0 ? "localhost" : host;
		query = arena_printf("tls=true&tlsCaFile=%s", dev_authority(p));
	}
	console_say("gRPC clients of Event Store and KurrentDB connect to "
		    "esdb://%s%s?%s (newer ones: kurrentdb://...)",
	    login, network_join(host, p->port), query);
}

static void
greet_tcp(const struct plan *p)
{
	const struct plan_tcp *tcp = &p->tcp;
	bool is_default = *tcp->option == '\0';

	if (tcp->address == NULL) {
		if (is_default)
			console_say("port 1113 is in use; to accept TCP "
				    "clients, start with: %s",
			    plan_hint(p, "tcp", "1114"));
		return;
	}
	console_say("TCP clients connect to tcp://%s, %s TLS",
	    network_join(
		network_is_wildcard(tcp->address) ? "127.0.0.1" : tcp->address,
		tcp->port),
	    plan_has_tls(p) && !tcp->is_plain ? "with" : "without");
	if (is_default && !network_is_loopback(p->listen))
		console_say(
		    "to accept TCP clients from other machines, start with: %s",
		    plan_hint(p, "tcp", "1113"));
}

static void
greet_access(const struct plan *p)
{
	if (plan_says(p, "sign_in", "off"))
		console_warn("*** INSECURE *** whoever can reach %s can read, "
			     "write and delete everything, over every "
			     "protocol, without a password",
		    network_join(p->listen, p->port));
	else if (p->is_insecure)
		console_say(
		    "INSECURE: over gRPC and TCP, any program on this machine "
		    "can read and write everything, without a password");
	else if (network_is_loopback(p->listen) && !plan_has_tls(p))
		console_say(
		    "most gRPC clients send no password without TLS; to let "
		    "them read $all and other system streams, start with: %s",
		    plan_hint(p, "insecure", "1"));
	if (p->is_temporary)
		console_warn("the store is temporary: all events are gone when "
			     "the node stops");
}

static void
print_first_steps(const struct plan *p, const char *url)
{
	const char *curl = "curl -i";
	char id[GUID_TEXT_LEN + 1];
	struct guid random;

	guid_random(&random);
	guid_print(id, &random);
	if (p->is_dev)
		curl = arena_printf(
		    "%s --cacert %s", curl, shell_quoted(dev_authority(p)));
	if (plan_says(p, "sign_in", "required"))
		curl = arena_printf("%s -u %s", curl, admin_login(p));
	printf("The web UI is at %s/web/.", url);
	if (!plan_says(p, "sign_in", "off") && !has_own_password(p))
		printf(" Sign in as admin; a new store's password is changeit. "
		       "Change it there, or with\n"
		       "  %s --data %s user passwd admin",
		    p->programs.rillctl, shell_quoted(p->data));
	printf("\nWrite an event and read it back:\n"
	       "  %s %s/streams/greetings -H 'Content-Type: application/json' "
	       "-H 'ES-EventType: greeting' -H 'ES-EventId: %s' -d "
	       "'{\"hello\": \"world\"}'\n"
	       "  %s %s/streams/greetings/0\n",
	    curl, url, id, curl, url);
	fflush(stdout);
}

void
greeting_print(const struct plan *p)
{
	const char *url = plan_url(p, p->local, p->port);
	char machine[HOST_NAME_MAX + 1] = "";

	console_say("serving %s, data in %s; Ctrl-C stops it", url, p->data);
	if (network_is_wildcard(p->listen) &&
	    gethostname(machine, sizeof(machine) - 1) == 0)
		console_say("other machines can reach it at %s",
		    plan_url(p, machine, p->port));
	greet_grpc(p);
	greet_tcp(p);
	greet_access(p);
	print_first_steps(p, url);
}

/* Before the node is live, the file may still have the role of its last run. */
void
greeting_announce_role(struct announcer *a, const struct plan *p)
{
	struct role_view view;

	if (a->role == NULL) {
		if (!health_probe(p->web_socket, "/health/live") ||
		    role_open(&a->role, p->store) != ERR_OK)
			return;
		a->endpoint = network_join(p->listen, p->port);
	}
	role_look(a->role, &view);
	if (view.kind == a->announced || view.kind == ROLE_NONE)
		return;
	a->announced = view.kind;
	if (view.kind == ROLE_MASTER)
		console_say("[%s] IS %s... SPARTA!", a->endpoint,
		    plan_says(p, "state_names", "leader") ? "LEADER"
							  : "MASTER");
	else
		console_say("[%s] IS FOLLOWER... LEADER IS [%s]", a->endpoint,
		    view.url);
}
