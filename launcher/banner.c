#include "config.h"

#include <dirent.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/banner.h"
#include "launcher/console.h"
#include "launcher/dev_certificate.h"
#include "launcher/health.h"
#include "launcher/network.h"
#include "launcher/plan.h"
#include "lib/array_size.h"
#include "lib/config/conf.h"
#include "lib/config/text.h"
#include "lib/config/tls.h"
#include "lib/files/data_folder.h"
#include "lib/guid.h"
#include "lib/net/host_roots.h"
#include "lib/shell_word.h"
#include "lib/tls/bundle.h"

/* Stands for an authority that neither the system nor the node's files have. */
#define UNKNOWN_AUTHORITY "CA_FILE"

#define UNKNOWN_LOGIN "admin:PASSWORD"

/* What a client needs to accept the node's certificate. */
struct target {
	const char *host;      /* a name in it; that of the url if possible */
	const char *authority; /* a PEM file; NULL: the system trusts it */
};

static const char *
tls_setting(const struct plan *p, const char *key)
{
	return json_string_value(
	    json_object_get(json_object_get(p->settings, "tls"), key));
}

static bool
read_chain(struct bundle *b, const struct plan *p)
{
	const char *file = tls_setting(p, "password_file");
	struct buf line = {0};
	bool is_read;

	b->password = getenv(CONF_TLS_PASSWORD);
	if (file != NULL && bundle_read_password(&line, file) == NULL)
		b->password = line.p;
	is_read = bundle_read(b, tls_setting(p, "certificate_file")) == NULL;
	b->password = NULL;
	bundle_wipe(&line);
	return is_read && sk_X509_num(b->certificates) > 0;
}

/* roots is a PEM file; NULL: the system's. */
static bool
is_trusted_by(const struct bundle *b, const char *roots)
{
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	bool is;

	if (store != NULL && roots == NULL)
		host_roots_load(store);
	is = store != NULL && check != NULL &&
	     (roots == NULL || X509_STORE_load_file(store, roots) == 1) &&
	     X509_STORE_CTX_init(check, store,
		 sk_X509_value(b->certificates, 0), b->certificates) == 1 &&
	     X509_verify_cert(check) == 1;
	X509_STORE_CTX_free(check);
	X509_STORE_free(store);
	return is;
}

/* The file itself, or one in the folder; or NULL. */
static const char *
find_root(const struct bundle *b, const char *path)
{
	DIR *folder = opendir(path);
	const struct dirent *entry;
	const char *found = NULL, *file;

	if (folder == NULL)
		return is_trusted_by(b, path) ? path : NULL;
	while (found == NULL && (entry = readdir(folder)) != NULL) {
		file = arena_printf("%s/%s", path, entry->d_name);
		if (entry->d_type != DT_FIFO && is_trusted_by(b, file))
			found = file;
	}
	closedir(folder);
	return found;
}

static const char *
find_authority(const struct bundle *b, const struct plan *p)
{
	const char *roots = tls_setting(p, "ca_file"), *found = NULL;

	if (is_trusted_by(b, NULL))
		return NULL;
	if (roots != NULL)
		found = find_root(b, roots);
	if (found == NULL)
		found = find_root(b, tls_setting(p, "certificate_file"));
	return found != NULL ? arena_replace(found, "/./", "/")
			     : UNKNOWN_AUTHORITY;
}

/* The first that is no wildcard, or NULL. */
static const char *
find_dns_name(const X509 *c)
{
	GENERAL_NAMES *names =
	    X509_get_ext_d2i(c, NID_subject_alt_name, NULL, NULL);
	const GENERAL_NAME *each;
	const char *found = NULL, *name;
	int i;

	for (i = 0; found == NULL && i < sk_GENERAL_NAME_num(names); i++) {
		if ((each = sk_GENERAL_NAME_value(names, i))->type != GEN_DNS)
			continue;
		name = arena_printf("%.*s", ASN1_STRING_length(each->d.dNSName),
		    (const char *)ASN1_STRING_get0_data(each->d.dNSName));
		if (conf_is_host(name))
			found = name;
	}
	GENERAL_NAMES_free(names);
	return found;
}

static const char *
find_host(X509 *c, const struct plan *p)
{
	const char *const defaults[] = {
	    plan_public_host(p), p->local, "localhost"};
	const char *name;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(defaults); i++)
		if (X509_check_ip_asc(c, defaults[i], 0) == 1 ||
		    X509_check_host(c, defaults[i], 0, 0, NULL) == 1)
			return defaults[i];
	return (name = find_dns_name(c)) != NULL ? name : defaults[0];
}

/* The strings are in the arena.  A file that cannot be read gives a guess. */
static struct target
inspect_certificate(const struct plan *p)
{
	struct target own = {.host = plan_public_host(p)};
	struct bundle b = {0};

	if (read_chain(&b, p)) {
		own.host = find_host(sk_X509_value(b.certificates, 0), p);
		own.authority = find_authority(&b, p);
	}
	bundle_fini(&b);
	ERR_clear_error();
	return own;
}

/* The name to connect to, and the authority to trust. */
static struct target
choose_target(const struct plan *p)
{
	struct target target = {.host = p->local};

	if (p->is_dev)
		target.authority =
		    arena_printf("%s/" DATA_CERTIFICATES "/ca.crt", p->data);
	else if (plan_has_tls(p))
		target = inspect_certificate(p);
	return target;
}

static bool
has_own_password(const struct plan *p)
{
	return getenv(CONF_ADMIN_PASSWORD) != NULL ||
	       p->move.has_kurrentdbs_data;
}

static bool
takes_passwords(const struct plan *p)
{
	return !json_is_false(json_object_get(p->settings, "passwords"));
}

/* Trying changeit would count as a failed sign-in once it has been changed. */
static const char *
admin_login(const struct plan *p)
{
	return p->is_new_store && !plan_has_cluster(p) && !has_own_password(p)
		   ? "admin:changeit"
		   : UNKNOWN_LOGIN;
}

static bool
needs_password_in_clear(const struct plan *p)
{
	return !plan_has_tls(p) && !p->is_insecure &&
	       plan_sets(p, "sign_in", "required") &&
	       !plan_sets(p, "anonymous_access", "streams") &&
	       !plan_sets(p, "anonymous_access", "both");
}

/*
 * A connection string without its scheme.  Node.js does not verify an IP
 * address in place of a name.
 */
static const char *
grpc_address(const struct plan *p, struct target target)
{
	const char *login = "", *query = "tls=false";

	if (plan_has_tls(p)) {
		if (takes_passwords(p))
			login = arena_printf("%s@", admin_login(p));
		query = "tls=true";
	}
	if (target.authority != NULL)
		query = arena_printf("tls=true&tlsCaFile=%s", target.authority);
	if (p->is_dev && strcmp(target.host, "127.0.0.1") == 0)
		target.host = "localhost";
	return arena_printf(
	    "%s%s?%s", login, network_join(target.host, p->port), query);
}

const char *
banner_connection_string(const struct plan *p)
{
	return arena_printf(
	    "kurrentdb://%s", arena_replace(grpc_address(p, choose_target(p)),
				  UNKNOWN_LOGIN "@", ""));
}

static void
print_grpc(const struct plan *p, struct target target)
{
	if (needs_password_in_clear(p)) {
		console_warn("most gRPC clients will be denied: this node "
			     "requires sign-in, and they send no password "
			     "without TLS. Start rill with --dev or a "
			     "certificate (see tls.md)");
		return;
	}
	console_print("gRPC clients of Event Store and KurrentDB connect to "
		      "esdb://%s (newer ones: kurrentdb://...)",
	    grpc_address(p, target));
	if (target.authority != NULL &&
	    strcmp(target.authority, UNKNOWN_AUTHORITY) == 0)
		console_print("replace " UNKNOWN_AUTHORITY " with the "
			      "certificate of the authority that signed this "
			      "node's");
}

/* The port may be mapped, so a difference is no error. */
static void
print_url(const struct plan *p, const char *shown)
{
	const char *url =
	    json_string_value(json_object_get(p->settings, "url"));

	if (url == NULL || strcmp(url, shown) == 0 ||
	    strcmp(url, plan_url(p, p->local, p->port)) == 0)
		return;
	console_print("gossip and redirects send clients to %s (the setting "
		      "url); the node itself listens on %s",
	    url, network_join(p->listen, p->port));
	if (plan_is_copy(p))
		console_warn("if that is the original's address, this copy's "
			     "clients may write there; add --set url=%s",
		    shown);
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
curl_command(const struct plan *p, struct target target)
{
	const char *curl = "curl -i";

	if (target.authority != NULL)
		curl = arena_printf("%s --cacert %s", curl,
		    arena_take(shell_word_quote(target.authority)));
	if (strcmp(target.host, p->local) != 0)
		curl = arena_printf("%s --connect-to '::%s'", curl,
		    network_join(p->local, p->port));
	if (!plan_sets(p, "sign_in", "required"))
		return curl;
	return takes_passwords(p)
		   ? arena_printf("%s -u %s", curl, admin_login(p))
		   : arena_printf("%s --oauth2-bearer TOKEN", curl);
}

static void
print_first_steps(const struct plan *p, const char *url, const char *curl)
{
	char id[GUID_TEXT_LEN + 1], *text;
	const char *sign_in = "";
	struct guid random;

	guid_random(&random);
	guid_print(id, &random);
	if (!plan_sets(p, "sign_in", "off") && !has_own_password(p) &&
	    takes_passwords(p))
		sign_in = arena_printf(
		    " Sign in as admin; a new store's password is changeit. "
		    "Change it there, or with\n"
		    "  %s --data %s user passwd admin",
		    arena_take(shell_word(p->programs.rillctl)),
		    arena_take(shell_word_quote(p->data)));
	text = arena_printf(
	    "The web UI is at %s/web/.%s\n"
	    "Write an event and read it back:\n"
	    "  %s %s/streams/greetings -H 'Content-Type: application/json' "
	    "-H 'ES-EventType: greeting' -H 'ES-EventId: %s' -d "
	    "'{\"hello\": \"world\"}'\n"
	    "  %s %s/streams/greetings/0",
	    url, sign_in, curl, url, id, curl, url);
	if (console_is_for_person())
		dprintf(STDOUT_FILENO, "%s\n", text);
	else
		while (text != NULL)
			console_print("%s", strsep(&text, "\n"));
}

void
banner_print(const struct plan *p)
{
	const struct target target = choose_target(p);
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
