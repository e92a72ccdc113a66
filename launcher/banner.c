#include "config.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/banner.h"
#include "launcher/console.h"
#include "launcher/dev_certificate.h"
#include "launcher/health.h"
#include "launcher/network.h"
#include "launcher/own_certificate.h"
#include "launcher/plan.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/guid.h"

static const char *
shell_quoted(const char *text)
{
	return arena_printf("'%s'", arena_replace(text, "'", "'\\''"));
}

/* The name to connect to, and the authority to trust. */
static struct own_certificate
choose_target(const struct plan *p)
{
	struct own_certificate target = {.host = p->local};

	if (p->is_dev)
		target.authority =
		    arena_printf("%s/" DATA_CERTIFICATES "/ca.crt", p->data);
	else if (plan_has_tls(p))
		target = own_certificate_inspect(p);
	return target;
}

static bool
has_own_password(const struct plan *p)
{
	return getenv(CONF_ADMIN_PASSWORD) != NULL ||
	       p->move.has_kurrentdbs_data;
}

/* Trying changeit would count as a failed sign-in once it has been changed. */
static const char *
admin_login(const struct plan *p)
{
	return p->is_new_store && !plan_has_cluster(p) && !has_own_password(p)
		   ? "admin:changeit"
		   : "admin:PASSWORD";
}

static bool
needs_password_in_clear(const struct plan *p)
{
	return !plan_has_tls(p) && !p->is_insecure &&
	       plan_sets(p, "sign_in", "required") &&
	       !plan_sets(p, "anonymous_access", "streams") &&
	       !plan_sets(p, "anonymous_access", "both");
}

/* Node.js does not verify an IP address in place of a name. */
static void
print_grpc(const struct plan *p, struct own_certificate target)
{
	const char *login = "", *query = "tls=false";

	if (needs_password_in_clear(p)) {
		console_warn("most gRPC clients will be denied: this node "
			     "requires sign-in, and they send no password "
			     "without TLS. Start rill with --dev or a "
			     "certificate (see tls.md)");
		return;
	}
	if (plan_has_tls(p)) {
		login = arena_printf("%s@", admin_login(p));
		query = "tls=true";
	}
	if (target.authority != NULL)
		query = arena_printf("tls=true&tlsCaFile=%s", target.authority);
	if (p->is_dev && strcmp(target.host, "127.0.0.1") == 0)
		target.host = "localhost";
	console_print("gRPC clients of Event Store and KurrentDB connect to "
		      "esdb://%s%s?%s (newer ones: kurrentdb://...)",
	    login, network_join(target.host, p->port), query);
	if (target.authority != NULL &&
	    strcmp(target.authority, OWN_CERTIFICATE_UNKNOWN) == 0)
		console_print("replace " OWN_CERTIFICATE_UNKNOWN " with the "
			      "certificate of the authority that signed this "
			      "node's");
}

/* The port may be mapped, so a difference is no error. */
static void
print_url(const struct plan *p, const char *shown)
{
	const char *url =
	    json_string_value(json_object_get(p->settings, "url"));

	if (url != NULL && strcmp(url, shown) != 0 &&
	    strcmp(url, plan_url(p, p->local, p->port)) != 0)
		console_print("gossip and redirects send clients to %s (the "
			      "setting url); the node itself listens on %s",
		    url, network_join(p->listen, p->port));
}

static void
print_tcp(const struct plan *p)
{
	const struct plan_tcp *tcp = &p->tcp;
	bool is_default = *tcp->option == '\0';

	if (tcp->address == NULL) {
		if (is_default)
			console_print("port 1113 is in use; to accept TCP "
				      "clients, start with: %s",
			    plan_hint(p, "tcp", "1114"));
		return;
	}
	console_print("TCP clients connect to tcp://%s, %s TLS",
	    network_join(
		network_is_wildcard(tcp->address) ? "127.0.0.1" : tcp->address,
		tcp->port),
	    plan_has_tls(p) && !tcp->is_plain ? "with" : "without");
	if (is_default && !network_is_loopback(p->listen))
		console_print(
		    "to accept TCP clients from other machines, start with: %s",
		    plan_hint(p, "tcp", "1113"));
}

static void
print_access(const struct plan *p)
{
	if (plan_sets(p, "sign_in", "off"))
		console_warn("*** INSECURE *** whoever can reach %s can read, "
			     "write and delete everything, over every "
			     "protocol, without a password",
		    network_join(p->listen, p->port));
	else if (p->is_insecure)
		console_print(
		    "INSECURE: over gRPC and TCP, any program on this machine "
		    "can read and write everything, without a password");
	else if (network_is_loopback(p->listen) && !plan_has_tls(p) &&
		 !needs_password_in_clear(p))
		console_print(
		    "most gRPC clients send no password without TLS; to let "
		    "them read $all and other system streams, start with: %s",
		    plan_hint(p, "insecure", "1"));
	if (p->is_temporary)
		console_warn("the store is temporary: all events are gone when "
			     "the node stops");
}

/* The certificate's name may not lead to this machine, or not yet. */
static const char *
curl_command(const struct plan *p, struct own_certificate target)
{
	const char *curl = "curl -i";

	if (target.authority != NULL)
		curl = arena_printf(
		    "%s --cacert %s", curl, shell_quoted(target.authority));
	if (strcmp(target.host, p->local) != 0)
		curl = arena_printf("%s --connect-to %s", curl,
		    shell_quoted(
			arena_printf("::%s", network_join(p->local, p->port))));
	if (plan_sets(p, "sign_in", "required"))
		curl = arena_printf("%s -u %s", curl, admin_login(p));
	return curl;
}

static void
print_first_steps(const struct plan *p, const char *url, const char *curl)
{
	char id[GUID_TEXT_LEN + 1];
	struct guid random;

	guid_random(&random);
	guid_print(id, &random);
	printf("The web UI is at %s/web/.", url);
	if (!plan_sets(p, "sign_in", "off") && !has_own_password(p))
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
banner_print(const struct plan *p)
{
	const struct own_certificate target = choose_target(p);
	const char *url = plan_url(p, target.host, p->port);
	char machine[HOST_NAME_MAX + 1] = "";

	console_print("serving %s, data in %s; Ctrl-C stops it",
	    plan_url(p, p->local, p->port), p->data);
	if (network_is_wildcard(p->listen) &&
	    gethostname(machine, sizeof(machine) - 1) == 0)
		console_print("other machines can reach it at %s",
		    strcmp(target.host, p->local) == 0 ||
			    strcmp(target.host, "localhost") == 0
			? plan_url(p, machine, p->port)
			: url);
	print_url(p, url);
	print_grpc(p, target);
	print_tcp(p);
	print_access(p);
	if (!plan_disables(p, "/web") && !plan_disables(p, "/streams"))
		print_first_steps(p, url, curl_command(p, target));
}

/* Before the node is live, the file may still have the role of its last run. */
void
banner_announce_role(struct announcer *a, const struct plan *p)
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
		console_print("[%s] IS %s... SPARTA!", a->endpoint,
		    plan_sets(p, "state_names", "leader") ? "LEADER"
							  : "MASTER");
	else
		console_print("[%s] IS FOLLOWER... LEADER IS [%s]", a->endpoint,
		    view.url);
}
