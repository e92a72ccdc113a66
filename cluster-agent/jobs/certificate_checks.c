#include "config.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "cluster-agent/jobs/certificate_checks.h"
#include "cluster-agent/agent.h"
#include "cluster-agent/cluster.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/config/tls.h"
#include "lib/tls/bundle.h"
#include "lib/tls/certificates.h"
#include "store/problems/problems.h"

/*
 * Tools renew a certificate when a third of its life is left, so with a quarter
 * left they have failed.
 */
#define RENEWAL_S    (INT64_C(14) * 24 * 3600)
#define RENEWAL_PART 4

#define MAX_CHAIN 10 /* certificates may sign each other */

#define ROOT_ADVICE                                                       \
	"Add a new root to this file on all nodes and clients, and then " \
	"renew the certificates with it. The node loads them without a "  \
	"restart."

struct certificate_check {
	struct problems *list;
	const struct conf_tls *files;
	struct root_cache *cache;
	SSL_CTX *context;  /* what is loaded into it is never used */
	struct bundle own; /* the certificate file */
};

/* In ticks. */
static int64_t
time_of(const ASN1_TIME *time)
{
	struct tm parts;

	return ASN1_TIME_to_tm(time, &parts) == 1
		   ? timegm(&parts) * CLOCK_TICKS_PER_S
		   : 0;
}

static bool
expires_before(const X509 *a, const X509 *b)
{
	return ASN1_TIME_compare(X509_get0_notAfter(a), X509_get0_notAfter(b)) <
	       0;
}

static void
add_unusable(struct problems *list, const char *path, const char *cause)
{
	problems_add(
	    list, &(struct problem){.kind = PROBLEM_CERTIFICATE_UNUSABLE,
		      .name = slice_str(path),
		      .cause = slice_str(cause)});
}

static void
check_validity(struct problems *list, const char *path, const X509 *certificate,
    const char *advice)
{
	const int64_t start = time_of(X509_get0_notBefore(certificate));
	const int64_t end = time_of(X509_get0_notAfter(certificate));
	const int64_t due = end - MIN(RENEWAL_S * CLOCK_TICKS_PER_S,
				      (end - start) / RENEWAL_PART);
	const int64_t now = clock_now_ticks();
	char cause[CLOCK_TEXT_SIZE + 32], at[CLOCK_TEXT_SIZE];

	if (now < start)
		add_unusable(list, path, "It is not valid yet.");
	if (now < start || now < MIN(due, end))
		return;
	clock_print(at, end);
	snprintf(cause, sizeof(cause), "It is valid until %s.", at);
	problems_add(list,
	    &(struct problem){.kind = now < end ? PROBLEM_CERTIFICATE_EXPIRING
						: PROBLEM_CERTIFICATE_UNUSABLE,
		.name = slice_str(path),
		.since = now < end ? due : end,
		.cause = slice_str(cause),
		.advice = advice});
}

/*
 * Of those that have signed the subject, the one that expires last; with a NULL
 * subject, of all.  NULL: there is none.
 */
static X509 *
find_issuer(STACK_OF(X509) * candidates, X509 *subject)
{
	X509 *last = NULL, *each;
	int i;

	for (i = 0; i < sk_X509_num(candidates); i++) {
		each = sk_X509_value(candidates, i);
		if ((subject == NULL ||
			(X509_check_issued(each, subject) == X509_V_OK &&
			    X509_verify(subject, X509_get0_pubkey(each)) ==
				1)) &&
		    (last == NULL || expires_before(last, each)))
			last = each;
	}
	return last;
}

/* Of the node's chain, the first to expire counts.  Returns the chain's top. */
static X509 *
check_chain(const struct certificate_check *c)
{
	X509 *top = SSL_CTX_get0_certificate(c->context), *first, *next;
	int length;

	if (top == NULL &&
	    (top = sk_X509_value(c->own.certificates, 0)) == NULL)
		return NULL;
	for (first = top, length = 1; length < MAX_CHAIN; length++) {
		next = find_issuer(c->own.certificates, top);
		if (next == NULL || next == top)
			break;
		top = next;
		if (expires_before(top, first))
			first = top;
	}
	check_validity(c->list, c->files->certificate_file, first, NULL);
	return top;
}

static bool
is_forbidden(const char *path)
{
	return path != NULL && access(path, R_OK) != 0 && errno == EACCES;
}

/* False: why says why. */
static bool
refresh_roots(const struct certificate_check *c, char *why)
{
	const uint64_t stamp = certificates_stamp(c->files);
	struct root_cache *cache = c->cache;

	if (cache->roots != NULL && cache->stamp == stamp)
		return true;
	root_cache_fini(cache);
	if (!certificates_load_roots(c->context, c->files->ca_file, why))
		return false;
	cache->roots =
	    X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(c->context));
	cache->stamp = stamp;
	return true;
}

/*
 * The root that the node's own chain leads to counts.  If there is none, they
 * are for clients and are retired one by one, so the last to expire counts.
 */
static void
check_roots(const struct certificate_check *c, X509 *top)
{
	const char *path = c->files->ca_file;
	char why[CERTIFICATES_WHY_SIZE];
	X509 *root;

	if (path == NULL || is_forbidden(path))
		return;
	if (!refresh_roots(c, why))
		add_unusable(c->list, path, why);
	else if ((root = find_issuer(c->cache->roots, top)) != NULL ||
		 (root = find_issuer(c->cache->roots, NULL)) != NULL)
		check_validity(c->list, path, root, ROOT_ADVICE);
}

static bool
is_locked(const char *path)
{
	struct bundle b = {.wants_key = true};
	bool is;

	if (path != NULL)
		bundle_read(&b, path);
	is = b.is_locked;
	bundle_fini(&b);
	return is;
}

/* Under rill(1), the agent has whatever password the gateway has. */
static bool
can_load_identity(const struct conf_tls *files)
{
	if (is_forbidden(files->certificate_file) ||
	    is_forbidden(files->key_file) || is_forbidden(files->password_file))
		return false;
	return getenv(CONF_LAUNCHED) != NULL || files->password_file != NULL ||
	       getenv(CONF_TLS_PASSWORD) != NULL ||
	       getenv(CONF_TLS_KEY_PASSWORD) != NULL ||
	       (!is_locked(files->certificate_file) &&
		   !is_locked(files->key_file));
}

static void
read_own(struct certificate_check *c)
{
	const char *path = c->files->password_file;
	struct buf line = {0};

	c->own.password = getenv(CONF_TLS_PASSWORD);
	if (path != NULL && bundle_read_password(&line, path) == NULL)
		c->own.password = line.p;
	bundle_read(&c->own, c->files->certificate_file);
	c->own.password = NULL;
	bundle_wipe(&line);
}

/* A program that cannot load renewed files keeps its old certificate. */
static void
check_files(struct problems *list, const struct conf_tls *files,
    struct root_cache *cache, bool loads)
{
	struct certificate_check c = {.list = list,
	    .files = files,
	    .cache = cache,
	    .context = SSL_CTX_new(TLS_method())};
	struct conf_tls identity = *files;
	char why[CERTIFICATES_WHY_SIZE];
	X509 *top = NULL;

	identity.ca_file = NULL;
	if (c.context == NULL) {
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_CHECK_FAILED,
			      .name = slice_str("certificates")});
		return;
	}
	if (loads && !certificates_load(c.context, &identity, why)) {
		add_unusable(list, files->certificate_file, why);
	} else {
		read_own(&c);
		top = check_chain(&c);
	}
	check_roots(&c, top);
	bundle_fini(&c.own);
	SSL_CTX_free(c.context);
	ERR_clear_error();
}

/* The agent asks more of a certificate than that it can be read. */
static void
check_cluster_certificate(struct problems *list, const struct agent *a)
{
	const struct conf_cluster *c = a->conf->cluster;
	char *why = cluster_find_certificate_fault(a->cluster);

	if (why != NULL && list->counts[PROBLEM_CERTIFICATE_UNUSABLE] == 0)
		add_unusable(list,
		    c->use_tls ? a->conf->tls->certificate_file
			       : c->certificate_file,
		    why);
	free(why);
}

void
certificate_checks_run(
    struct problems *list, const struct agent *a, struct root_cache *cache)
{
	const struct conf_cluster *cluster = a->conf->cluster;
	const struct conf_tls *tls = a->conf->tls;
	struct root_cache few = {0};

	if (tls != NULL)
		check_files(list, tls, cache, can_load_identity(tls));
	if (a->cluster == NULL)
		return;
	if (cluster->certificate_file != NULL)
		check_files(list,
		    &(struct conf_tls){
			.certificate_file = cluster->certificate_file,
			.ca_file = cluster->ca_file},
		    &few, false);
	root_cache_fini(&few);
	check_cluster_certificate(list, a);
}

void
root_cache_fini(struct root_cache *cache)
{
	sk_X509_pop_free(cache->roots, X509_free);
	*cache = (struct root_cache){0};
}
