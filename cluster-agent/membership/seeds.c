#include "config.h"

#include <curl/curl.h>
#include <stdlib.h>

#include "cluster-agent/membership/peers.h"
#include "cluster-agent/membership/seed_query.h"
#include "cluster-agent/membership/seeds.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "lib/log.h"

#define FIRST_PAUSE_MS 125 /* it doubles: nodes often start together */
#define PAUSE_MS       1000
#define COMPLETE_MS    30000 /* between two queries while all nodes are heard */
#define FIRST_LOG_MS   2000
#define LOG_AGAIN_MS   60000

struct seed {
	const struct conf *conf;
	struct peers *peers;
	const char *name; /* HOST:PORT */
	int64_t query_due_ms, log_due_ms;
};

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
	seed_query_run(s->name, s->conf->tls != NULL, queries, n);
	for (i = 0; i < n; i++)
		if (queries[i].is_found)
			peers_want(s->peers, queries[i].result);
		else
			log_failure(s, queries[i].result);
}

static void
visit_seed(struct seed *s)
{
	struct peer_address found[SEED_QUERY_MAX];
	struct seed_query queries[SEED_QUERY_MAX];
	size_t i, n = transport_resolve(s->name, found, SEED_QUERY_MAX, true);

	for (i = 0; i < n; i++)
		transport_print(queries[i].address, &found[i]);
	if (n == 0)
		log_failure(s, "the name does not resolve");
	else if (s->conf->cluster->seeds_are_http)
		query_addresses(s, queries, n);
	else
		for (i = 0; i < n; i++)
			peers_want(s->peers, queries[i].address);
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

	if (conf->cluster->seeds_are_http &&
	    curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
		log_error("cluster", "cannot initialize libcurl");
		return ERR_IO;
	}
	for (i = 0; i < conf->cluster->nseeds; i++) {
		s = xmalloc(sizeof(*s));
		*s = (struct seed){.conf = conf,
		    .peers = peers,
		    .name = conf->cluster->seeds[i],
		    .log_due_ms = clock_mono_ms() + FIRST_LOG_MS};
		if (!transport_spawn(watch_seed, s)) {
			log_error("cluster", "cannot start a thread");
			free(s);
			return ERR_IO;
		}
	}
	return ERR_OK;
}
