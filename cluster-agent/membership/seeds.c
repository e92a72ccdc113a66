#include "config.h"

#include <curl/curl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/membership/peers.h"
#include "cluster-agent/membership/seeds.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/config/text.h"
#include "lib/logging/log.h"
#include "lib/net/http_client.h"

#define FIRST_PAUSE_MS 125 /* it doubles: nodes often start together */
#define PAUSE_MS       1000
#define COMPLETE_MS    30000 /* between two queries while all nodes are heard */
#define FIRST_LOG_MS   2000
#define LOG_AGAIN_MS   60000
#define MAX_ADDRESSES  32 /* of one seed */
#define QUERY_MS       2000
#define MAX_BODY_BYTES ((size_t)64 << 10)

struct seed {
	const struct conf *conf;
	struct peers *peers;
	const char *name; /* HOST:PORT */
	int64_t query_due_ms, log_due_ms;
};

struct seed_query {
	char address[TRANSPORT_TEXT_SIZE]; /* IP:PORT, from the caller */
	bool is_found;
	char result[CONF_TEXT_MAX + 1]; /* HOST:PORT, or why there is none */
};

struct info_request {
	struct seed_query *query;
	CURL *easy;
	struct curl_slist *connect_to, *headers;
	struct buf body;
};

static void
fail_query(struct seed_query *q, const char *why)
{
	q->is_found = false;
	snprintf(
	    q->result, sizeof(q->result), "/info at %s: %s", q->address, why);
}

/* The URL has the seed's name, in case the node only serves certain hosts. */
static void
begin_query(struct info_request *r, CURLM *multi, const char *url)
{
	char *route = xasprintf("::%s", r->query->address);

	fail_query(r->query, "libcurl cannot make the request");
	r->connect_to = curl_slist_append(NULL, route);
	r->headers = curl_slist_append(NULL, "Accept: application/json");
	free(route);
	if (r->connect_to == NULL)
		return;
	r->easy = http_client_new(&(struct http_policy){.trusts_any = true});
	r->body.limit = MAX_BODY_BYTES;
	curl_easy_setopt(r->easy, CURLOPT_URL, url);
	curl_easy_setopt(r->easy, CURLOPT_CONNECT_TO, r->connect_to);
	curl_easy_setopt(r->easy, CURLOPT_HTTPHEADER, r->headers);
	curl_easy_setopt(
	    r->easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(r->easy, CURLOPT_TIMEOUT_MS, (long)QUERY_MS);
	http_client_collect(r->easy, &r->body);
	curl_easy_setopt(r->easy, CURLOPT_PRIVATE, r);
	curl_multi_add_handle(multi, r->easy);
}

static void
read_replication(struct seed_query *q, struct slice body)
{
	json_t *info = json_loadb(body.p, body.n, 0, NULL);
	const char *at =
	    json_string_value(json_object_get(info, "replication"));

	q->is_found =
	    at != NULL && strlen(at) <= CONF_TEXT_MAX && conf_is_address(at);
	if (q->is_found)
		snprintf(q->result, sizeof(q->result), "%s", at);
	else
		fail_query(q, "it has no replication address, so this is not a "
			      "node of a Rill cluster");
	json_decref(info);
}

static void
finish_query(const CURLMsg *done)
{
	struct info_request *r;
	char *pointer = NULL, why[40];
	long status = 0;

	curl_easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &pointer);
	curl_easy_getinfo(done->easy_handle, CURLINFO_RESPONSE_CODE, &status);
	r = (void *)pointer;
	snprintf(why, sizeof(why), "status %ld", status);
	if (done->data.result == CURLE_WRITE_ERROR)
		fail_query(r->query, "the response is too large");
	else if (done->data.result != CURLE_OK)
		fail_query(r->query, curl_easy_strerror(done->data.result));
	else if (status != 200)
		fail_query(r->query, why);
	else
		read_replication(r->query, buf_slice(&r->body));
}

/*
 * Ask a seed's HTTP addresses, all at once, for their replication addresses.
 * That takes a few seconds at most.
 *
 * The response of /info is only a hint, because the connection to that address
 * is authenticated by itself.  So the server's certificate is not checked, and
 * no credentials are sent.  No proxy is used, and no redirect is followed.
 */
static void
run_queries(
    const char *seed, bool is_https, struct seed_query *queries, size_t n)
{
	struct info_request requests[MAX_ADDRESSES] = {0}, *r;
	char *url = xasprintf("http%s://%s/info", is_https ? "s" : "", seed);
	CURLM *multi = http_client_new_multi();
	const CURLMsg *done;
	int left;

	assert(n <= MAX_ADDRESSES);
	for (r = requests; r < requests + n; r++) {
		r->query = queries++;
		begin_query(r, multi, url);
	}
	while (curl_multi_perform(multi, &left) == CURLM_OK && left > 0)
		curl_multi_poll(multi, NULL, 0, QUERY_MS, NULL);
	while ((done = curl_multi_info_read(multi, &left)) != NULL)
		finish_query(done);
	for (r = requests; r < requests + n; r++) {
		curl_multi_remove_handle(multi, r->easy);
		curl_easy_cleanup(r->easy);
		curl_slist_free_all(r->connect_to);
		curl_slist_free_all(r->headers);
		buf_fini(&r->body);
	}
	curl_multi_cleanup(multi);
	free(url);
}

static bool
lacks_nodes(const struct seed *s)
{
	return peers_count_voters(s->peers) < s->conf->cluster->size;
}

static void
log_failure(struct seed *s, const char *why)
{
	if (clock_mono_ms() < s->log_due_ms || !lacks_nodes(s))
		return;
	s->log_due_ms = clock_mono_ms() + LOG_AGAIN_MS;
	log_info("cluster", "still trying the seed %s: %s", s->name, why);
}

static void
query_addresses(struct seed *s, struct seed_query *queries, size_t n)
{
	size_t i;

	if (clock_mono_ms() < s->query_due_ms && !lacks_nodes(s))
		return;
	s->query_due_ms = clock_mono_ms() + COMPLETE_MS;
	run_queries(s->name, s->conf->tls != NULL, queries, n);
	for (i = 0; i < n; i++)
		if (queries[i].is_found)
			peers_want_seed(s->peers, queries[i].result);
		else
			log_failure(s, queries[i].result);
}

static void
visit_seed(struct seed *s)
{
	struct peer_address found[MAX_ADDRESSES];
	struct seed_query queries[MAX_ADDRESSES];
	size_t i, n = transport_resolve(s->name, found, MAX_ADDRESSES, true);

	for (i = 0; i < n; i++)
		transport_print(queries[i].address, &found[i]);
	if (n == 0)
		log_failure(s, "the name does not resolve");
	else if (s->conf->cluster->seeds_are_http)
		query_addresses(s, queries, n);
	else
		for (i = 0; i < n; i++)
			peers_want_seed(s->peers, queries[i].address);
}

static void *
watch_seed(void *seed)
{
	int64_t ms;

	for (ms = FIRST_PAUSE_MS;; ms = ms < PAUSE_MS ? 2 * ms : PAUSE_MS) {
		visit_seed(seed);
		clock_sleep_ms(ms);
	}
	return NULL;
}

enum err
seeds_start(const struct conf *conf, struct peers *peers)
{
	struct seed *s;
	size_t i;

	for (i = 0; i < conf->cluster->nseeds; i++) {
		s = xmalloc(sizeof(*s));
		*s = (struct seed){.conf = conf,
		    .peers = peers,
		    .name = conf->cluster->seeds[i],
		    .log_due_ms = clock_mono_ms() + FIRST_LOG_MS};
		if (!transport_spawn("seed", watch_seed, s)) {
			log_error("cluster", "cannot start a thread");
			free(s);
			return ERR_IO;
		}
	}
	return ERR_OK;
}
