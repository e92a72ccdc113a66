#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/param.h>
#include <unistd.h>

#include "fcgi/auth/tokens/issuer.h"
#include "fcgi/auth/tokens/provider.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/issuers.h"
#include "lib/config/shared_issuers.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/jose/jwt.h"
#include "lib/logging/log.h"
#include "lib/rate.h"
#include "lib/thread_loop.h"
#include "store/audit/record.h"

#define TOPIC        "tokens"
#define WAIT_MS      3000 /* of requests, from the start of a refresh */
#define FILE_MS      2000 /* between reads of a keys_file */
#define MIN_RETRY_MS 1000
#define MAX_RETRY_MS 30000

struct issuer {
	const struct conf_issuer *conf;
	char *source, *folder, *file; /* the last two: of the copy on disk */
	atomic_bool is_cancelled;
	atomic_uint generation;

	/* The thread's own. */
	bool is_saved;
	int64_t failing_since; /* in ticks; 0: the last refresh gave keys */
	struct log_burst failures;

	struct loop loop; /* its mutex guards the rest */
	pthread_cond_t refreshed;
	json_t *document; /* of provider_load(); may be NULL */
	struct key_set *keys;
	uint64_t begun, ended; /* refreshes; one runs while they differ */
	int64_t begun_ms;
	bool has_failed; /* the last one */
	struct rate_limit limit;
};

static void
install_keys(struct issuer *is, json_t *document)
{
	struct key_set *old,
	    *keys = key_set_new(json_object_get(document, "keys"), is->conf);

	mutex_lock(&is->loop.mutex);
	json_decref(is->document);
	is->document = json_incref(document);
	old = is->keys;
	is->keys = keys;
	atomic_fetch_add(&is->generation, 1);
	mutex_unlock(&is->loop.mutex);
	key_set_free(&old);
	is->is_saved = is->conf->keys_file != NULL;
}

/* NULL: there is none, or the settings have since named another source. */
static json_t *
load_saved_keys(const struct issuer *is)
{
	char *path = xasprintf("%s/%s", is->folder, is->file);
	struct buf text = {.limit = 2 * PROVIDER_MAX_BYTES};
	json_t *copy = NULL, *document = NULL;

	if (files_load(path, &text) == 0 && !buf_failed(&text))
		copy = json_loadb(text.p, text.n, 0, NULL);
	if (strcmp(jwt_text(copy, "source"), is->source) == 0 &&
	    (is->conf->insecure ||
		json_is_false(json_object_get(copy, "insecure"))))
		document = json_incref(json_object_get(copy, "document"));
	json_decref(copy);
	buf_fini(&text);
	free(path);
	return document;
}

/* Workers take turns, since their drafts have one name.  Returns an errno. */
static int
write_exclusively(const struct issuer *is, const char *file, const char *text)
{
	int lock, error = files_make_dir(is->folder);

	if (error != 0)
		return error;
	if ((lock = open(is->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
		return errno;
	error = flock(lock, LOCK_EX) == 0 ? files_write(is->folder, file, text)
					  : errno;
	close(lock);
	return error;
}

static void
save_keys(struct issuer *is)
{
	json_t *copy = json_pack("{ss sb sO}", "source", is->source, "insecure",
	    is->conf->insecure, "document", is->document);
	char *text = json_dumps(copy, JSON_COMPACT);
	const int error =
	    text == NULL ? ENOMEM : write_exclusively(is, is->file, text);

	is->is_saved = error == 0;
	if (error != 0)
		log_warn(TOPIC, "saving %s/%s: %s", is->folder, is->file,
		    strerror(error));
	free(text);
	json_decref(copy);
}

/* For the list of problems.  why is NULL after a success. */
static void
publish_outcome(struct issuer *is, const char *why)
{
	char *file = xasprintf("%s" DATA_ISSUER_FAILURE_SUFFIX, is->conf->name);
	char *text = NULL;
	json_t *failure = NULL;

	if (why == NULL) {
		is->failing_since = 0;
		files_remove(is->folder, file);
	} else {
		if (is->failing_since == 0)
			is->failing_since = clock_now_ticks();
		failure =
		    json_pack("{sI so}", "since", (json_int_t)is->failing_since,
			"why", audit_text(slice_str(why)));
		if ((text = json_dumps(failure, JSON_COMPACT)) != NULL)
			write_exclusively(is, file, text);
	}
	json_decref(failure);
	free(text);
	free(file);
}

static bool
refresh_keys(struct issuer *is)
{
	struct provider_call call = {
	    .conf = is->conf, .is_cancelled = &is->is_cancelled};
	json_t *document = provider_load(&call);
	bool is_new;

	if (document == NULL) {
		if (atomic_load(&is->is_cancelled))
			return false;
		publish_outcome(is, call.why);
		if (log_burst_admit(&is->failures, clock_mono_ms()))
			log_warn(TOPIC,
			    "issuer %s: %s; %zu earlier key(s) stay in use",
			    is->conf->name, call.why, key_set_count(is->keys));
		return false;
	}
	if ((is_new = !json_equal(document, is->document)))
		install_keys(is, document);
	if (is_new || is->has_failed || is->ended == 0)
		(key_set_count(is->keys) > 0 ? log_info : log_warn)(TOPIC,
		    "issuer %s: using %zu of its %zu key(s)", is->conf->name,
		    key_set_count(is->keys),
		    json_array_size(json_object_get(document, "keys")));
	publish_outcome(is, key_set_count(is->keys) > 0
				? NULL
				: "None of its keys can be used.");
	json_decref(document);
	return true;
}

static void
begin_refresh(struct issuer *is)
{
	assert(mutex_is_held(&is->loop.mutex) && is->begun == is->ended);
	is->begun++;
	is->begun_ms = clock_mono_ms();
	pthread_cond_signal(&is->loop.changed);
}

static void
end_refresh(struct issuer *is, bool has_failed)
{
	mutex_lock(&is->loop.mutex);
	is->ended++;
	is->has_failed = has_failed;
	pthread_cond_broadcast(&is->refreshed);
	mutex_unlock(&is->loop.mutex);
}

/* False: it is time to stop. */
static bool
await_next_refresh(struct issuer *is, int64_t ms)
{
	const int64_t due = clock_mono_ms() + ms;
	struct loop *l = &is->loop;
	bool goes_on;

	mutex_lock(&l->mutex);
	while (!l->stopping && is->begun == is->ended &&
	       mutex_wait_until(&l->mutex, &l->changed, due))
		continue;
	if (is->begun == is->ended)
		begin_refresh(is);
	goes_on = !l->stopping;
	mutex_unlock(&l->mutex);
	return goes_on;
}

static void *
run_refreshes(void *arg)
{
	struct issuer *is = arg;
	const int64_t period_ms =
	    is->conf->keys_file != NULL
		? FILE_MS
		: is->conf->refresh_seconds * INT64_C(1000);
	int64_t retry_ms = 0;

	do {
		end_refresh(is, !refresh_keys(is));
		if (!is->is_saved)
			save_keys(is);
		retry_ms = is->has_failed
			       ? MIN(2 * retry_ms + MIN_RETRY_MS, MAX_RETRY_MS)
			       : 0;
	} while (await_next_refresh(
	    is, is->has_failed ? MIN(retry_ms, period_ms) : period_ms));
	return NULL;
}

static void
warn_of_settings(const struct conf_issuer *conf)
{
	const char *admits = shared_issuer_admits(conf);

	if (conf->insecure)
		log_warn(TOPIC,
		    "INSECURE: whoever can intercept traffic to the issuer %s "
		    "can forge its tokens",
		    conf->name);
	if (admits != NULL)
		log_warn(TOPIC,
		    "INSECURE: the issuer %s (%s) is shared, so %s can sign "
		    "in; limit it by \"required_claims\" or "
		    "\"require_role\"",
		    conf->name, conf->issuer, admits);
}

struct issuer *
issuer_start(const struct conf_issuer *conf, const char *data)
{
	struct issuer *is = xmalloc(sizeof(*is));

	*is = (struct issuer){.conf = conf,
	    .source = provider_source(conf),
	    .folder = xasprintf("%s/" DATA_ISSUERS_FOLDER, data),
	    .file = xasprintf("%s.json", conf->name),
	    .is_saved = true,
	    .failures = {.mutex = PTHREAD_MUTEX_INITIALIZER,
		.topic = TOPIC,
		.what = "failures to refresh keys",
		.period_ms = 300000,
		.most = 3},
	    .begun = 1,
	    .begun_ms = clock_mono_ms(),
	    .limit = {
		.burst = ISSUER_BURST, .interval_ms = ISSUER_INTERVAL_MS}};
	is->document = load_saved_keys(is);
	is->keys = key_set_new(json_object_get(is->document, "keys"), conf);
	warn_of_settings(conf);
	clock_cond_init(&is->refreshed);
	loop_start(&is->loop, run_refreshes, is, TOPIC);
	return is;
}

void
issuer_stop(struct issuer **ip)
{
	struct issuer *is = *ip;

	atomic_store(&is->is_cancelled, true);
	loop_stop(&is->loop);
	pthread_cond_destroy(&is->refreshed);
	key_set_free(&is->keys);
	json_decref(is->document);
	free(is->source);
	free(is->folder);
	free(is->file);
	free(is);
	*ip = NULL;
}

/*
 * Wait for other keys than those tried.  A refresh that was under way when the
 * token came may have missed its key, so only a later one settles it.  While
 * the provider fails, at most one request waits for it.
 */
static bool
await_other_keys(
    struct issuer *is, const struct key_set *tried, uint64_t begun_before)
{
	bool has_asked = false;

	while (is->keys == tried && is->ended <= begun_before) {
		if (is->begun == is->ended) {
			if (!rate_limit_admit(&is->limit, clock_mono_ms()))
				break;
			begin_refresh(is);
			has_asked = true;
		}
		if ((is->has_failed && !has_asked) ||
		    !mutex_wait_until(&is->loop.mutex, &is->refreshed,
			is->begun_ms + WAIT_MS))
			break;
	}
	return is->keys != tried;
}

enum key_verdict
issuer_verify(struct issuer *is, const struct jwt *t, uint64_t *fingerprint)
{
	enum key_verdict verdict;
	struct key_set *keys = NULL;
	uint64_t begun_before;

	mutex_lock(&is->loop.mutex);
	begun_before = is->begun;
	do {
		key_set_free(&keys);
		keys = key_set_keep(is->keys);
		mutex_unlock(&is->loop.mutex);
		verdict = key_set_verify(keys, t, fingerprint);
		mutex_lock(&is->loop.mutex);
	} while (verdict != KEY_VERIFIED &&
		 await_other_keys(is, keys, begun_before));
	mutex_unlock(&is->loop.mutex);
	key_set_free(&keys);
	return verdict;
}

bool
issuer_has_signed(struct issuer *is, const struct jwt *t)
{
	struct key_set *keys;
	uint64_t fingerprint;
	bool has;

	mutex_lock(&is->loop.mutex);
	keys = key_set_keep(is->keys);
	mutex_unlock(&is->loop.mutex);
	has = key_set_verify(keys, t, &fingerprint) == KEY_VERIFIED;
	key_set_free(&keys);
	return has;
}

bool
issuer_is_reachable(struct issuer *is)
{
	bool is_reachable;

	mutex_lock(&is->loop.mutex);
	is_reachable =
	    !is->has_failed && (is->begun == is->ended ||
				   clock_mono_ms() < is->begun_ms + WAIT_MS);
	mutex_unlock(&is->loop.mutex);
	return is_reachable;
}

unsigned int
issuer_generation(const struct issuer *is)
{
	return atomic_load(&is->generation);
}

bool
issuer_has_key(struct issuer *is, uint64_t fingerprint)
{
	bool has;

	mutex_lock(&is->loop.mutex);
	has = key_set_has(is->keys, fingerprint);
	mutex_unlock(&is->loop.mutex);
	return has;
}

char *
issuer_endpoint(struct issuer *is, const char *name)
{
	char *url;

	mutex_lock(&is->loop.mutex);
	url = xstrdup(jwt_text(is->document, name));
	mutex_unlock(&is->loop.mutex);
	return url;
}
