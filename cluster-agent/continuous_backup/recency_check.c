#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "cluster-agent/continuous_backup/recency_check.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/thread.h"

#define RETRIES 2

void
recency_check_drop(struct recency_check **checkp)
{
	struct recency_check *c = *checkp;

	*checkp = NULL;
	if (c == NULL || atomic_fetch_sub(&c->owners, 1) > 1)
		return;
	catalog_fini(&c->found.catalog);
	repository_close(&c->repository);
	free(c);
}

static bool
is_wanted(void *check)
{
	return ((struct recency_check *)check)->owners > 1;
}

static void *
run_check(void *arg)
{
	struct recency_check *c = arg;
	enum err e = repository_open(&c->repository, c->conf->backup_key_file);

	if (e == ERR_OK && (e = recency_compare(&c->found)) == ERR_OK &&
	    c->found.verdict == RECENCY_BEHIND) {
		c->is_behind = true;
		e = recency_examine(&c->found);
	}
	c->error = e;
	c->is_done = true;
	recency_check_drop(&c);
	return NULL;
}

struct recency_check *
recency_check_begin(
    const struct conf *conf, struct env *env, const struct recency_store *store)
{
	struct recency_check *c = xcalloc(1, sizeof(*c));
	pthread_t thread;
	int error;

	c->began_ms = clock_mono_ms();
	c->conf = conf;
	c->owners = 2;
	c->repository.bucket = (struct bucket){.url = conf->backup_url,
	    .retries = RETRIES,
	    .proceed = is_wanted,
	    .arg = c};
	c->found = (struct recency){
	    .repository = &c->repository, .env = env, .store = *store};
	if ((error = thread_create(&thread, "recency", run_check, c)) == 0) {
		pthread_detach(thread);
		return c;
	}
	c->error = bucket_fail(&c->repository.bucket, ERR_NO_MEMORY,
	    "No thread can be started: %s.", strerror(error));
	c->owners = 1;
	c->is_done = true;
	return c;
}
