#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "fcgi/http/caching.h"
#include "fcgi/server/request.h"
#include "fcgi/server/response_cache.h"
#include "fcgi/server/server.h"
#include "store/base/alloc.h"
#include "store/base/mutex.h"
#include "store/node/run.h"
#include "store/node/store.h"
#include "store/node/tally.h"
#include "store/streams/stream.h"

#define SLOTS       4096               /* a power of two */
#define MOST_BYTES  ((size_t)16 << 20) /* of all that is kept */
#define MOST_OF_ONE ((size_t)64 << 10) /* headers and body */
#define KEY_MOST    1024
#define SETTINGS    "$settings"

/* What an answer depends on, beside what is in the store. */
struct key {
	size_t n;
	uint64_t hash;
	char bytes[KEY_MOST];
};

struct kept {
	struct answer_basis basis;
	const char *allow, *content_type; /* static, as in a reply */
	struct media_choice wanted;
	struct etag etag;          /* position -1: none */
	size_t key, headers, body; /* lengths of what is in bytes */
	char bytes[];
};

/*
 * A request for something else finds out from key, without the mutex, that its
 * answer is not here.
 */
struct slot {
	_Atomic uint64_t asked; /* the last key that was asked for in vain */
	_Atomic uint64_t key;   /* of what is kept */
	struct kept *kept;
};

/* The $maxAge that $settings has itself, as it was found last. */
struct settings_age {
	struct lasting lasting;
	int64_t max_age;
};

struct answer_cache {
	struct mutex mutex;
	size_t bytes;
	size_t hand; /* the slot that is emptied next for want of room */
	struct settings_age settings_age;
	struct slot slots[SLOTS];
};

struct answer_cache *
answer_cache_new(void)
{
	struct answer_cache *a = xcalloc(1, sizeof(*a));

	mutex_init(&a->mutex);
	return a;
}

static size_t
bytes_of(const struct kept *k)
{
	return sizeof(*k) + k->key + k->headers + k->body;
}

static void
empty_slot(struct answer_cache *a, struct slot *s)
{
	assert(mutex_is_held(&a->mutex));
	if (s->kept == NULL)
		return;
	a->bytes -= bytes_of(s->kept);
	free(s->kept);
	s->kept = NULL;
}

void
answer_cache_free(struct answer_cache **ap)
{
	struct answer_cache *a = *ap;
	size_t i;

	if (a == NULL)
		return;
	mutex_lock(&a->mutex);
	for (i = 0; i < SLOTS; i++)
		empty_slot(a, &a->slots[i]);
	mutex_unlock(&a->mutex);
	mutex_fini(&a->mutex);
	free(a);
	*ap = NULL;
}

/* Returns where the next one goes. */
static char *
copy_bytes(char *to, struct slice from)
{
	if (from.n > 0)
		memcpy(to, from.p, from.n);
	return to + from.n;
}

/* Each part ends with a NUL, which none has in it. */
static bool
add_part(struct key *k, struct slice part)
{
	if (part.n >= KEY_MOST - k->n)
		return false;
	*copy_bytes(k->bytes + k->n, part) = '\0';
	k->n += part.n + 1;
	return true;
}

/* FNV-1a, of eight bytes at a time. */
static uint64_t
hash_bytes(struct slice s)
{
	uint64_t sum = UINT64_C(14695981039346656037), word;

	for (; s.n > 0; s = slice_from(s, s.n < 8 ? s.n : 8)) {
		word = 0;
		memcpy(&word, s.p, s.n < 8 ? s.n : 8);
		sum = (sum ^ word) * UINT64_C(1099511628211);
		sum ^= sum >> 32;
	}
	return sum;
}

/*
 * False: it has too many bytes.  What a gRPC client wants stands in its message
 * alone, whose zeros end no part, since it is the last.
 */
static bool
make_key(struct key *k, const struct request *r)
{
	struct slice message = buf_slice(&r->body);

	k->n = 0;
	if (!add_part(k, request_header(r, HEADER_URI)))
		return false;
	if (!(r->reply.is_grpc
		    ? add_part(k, message)
		    : add_part(k, request_header(r, HEADER_ACCEPT)) &&
			  add_part(k, buf_slice(&r->base))))
		return false;
	k->hash = hash_bytes(slice(k->bytes, k->n));
	return true;
}

static struct slot *
slot_of(struct answer_cache *a, uint64_t key)
{
	return &a->slots[key % SLOTS];
}

/*
 * Whether the answer to such a request can be kept.  For $all none is: only
 * administrators ask for it, and every commit changes it.
 */
static bool
is_plain(const struct request *r)
{
	static const enum request_header others[] = {HEADER_ES_LONG_POLL,
	    HEADER_ES_MINIMUM_POSITION, HEADER_ES_REQUIRE_LEADER,
	    HEADER_ES_REQUIRE_MASTER, HEADER_ES_REQUIRES_MASTER,
	    HEADER_ES_RESOLVE_LINK_TO, HEADER_ES_RESOLVE_LINK_TOS};
	size_t i;

	if (r->uri.nsegments < 2 || !slice_is(r->uri.segments[0], "streams") ||
	    slice_is(r->uri.segments[1], "$all") ||
	    !slice_is(request_header(r, HEADER_METHOD), "GET"))
		return false;
	for (i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		if (request_has(r, others[i]))
			return false;
	return true;
}

static bool
still_holds(struct store *st, const struct answer_basis *b)
{
	return lasting_holds(st, &b->stream) && lasting_holds(st, &b->settings);
}

static void
give_kept(const struct kept *k, struct request *r)
{
	const char *headers = k->bytes + k->key;
	struct reply *reply = &r->reply;

	reply->allow = k->allow;
	r->wanted = k->wanted;
	buf_add(&reply->headers, headers, k->headers);
	if (k->etag.position >= 0 && caching_is_kept(r, &k->etag)) {
		caching_reply_kept(r, &k->etag);
		return;
	}
	reply->content_type = k->content_type;
	buf_add(&reply->body, headers + k->headers, k->body);
}

/* Answer from the cache.  False: it has no answer that still holds. */
static bool
give_again(struct request *r, const struct key *key)
{
	struct answer_cache *a = r->server->answers;
	struct store *st = r->server->store;
	struct slot *s = slot_of(a, key->hash);
	bool found;

	if (atomic_load(&s->key) != key->hash)
		return false;
	mutex_lock(&a->mutex);
	found = s->kept != NULL &&
		slice_eq(slice(s->kept->bytes, s->kept->key),
		    slice(key->bytes, key->n)) &&
		still_holds(st, &s->kept->basis);
	if (found)
		give_kept(s->kept, r);
	mutex_unlock(&a->mutex);
	if (found)
		tally_add(store_tally(st), TALLY_REPEATED, 1);
	return found;
}

/* Else the request's basis has what its answer will depend on. */
static bool
repeat_for(struct request *r, struct slice stream)
{
	struct store *st = r->server->store;
	struct key key;

	if (!make_key(&key, r))
		return false;
	if (give_again(r, &key))
		return true;
	r->basis.key = key.hash;
	r->basis.stream = lasting_begin(st, stream);
	r->basis.settings = lasting_begin(st, slice_str(SETTINGS));
	return false;
}

bool
answer_cache_repeat(struct request *r)
{
	r->basis = (struct answer_basis){0};
	return is_plain(r) && repeat_for(r, r->uri.segments[1]);
}

bool
answer_cache_repeat_call(struct request *r, struct slice stream)
{
	return !slice_is(stream, "$all") && repeat_for(r, stream);
}

/* NULL: there is no memory for it. */
static struct kept *
make_kept(
    const struct request *r, const struct key *key, const struct etag *etag)
{
	struct slice headers = buf_slice(&r->reply.headers),
		     body = buf_slice(&r->reply.body);
	struct kept *k = malloc(sizeof(*k) + key->n + headers.n + body.n);

	if (k == NULL)
		return NULL;
	*k = (struct kept){.basis = r->basis,
	    .allow = r->reply.allow,
	    .content_type = r->reply.content_type,
	    .wanted = r->wanted,
	    .etag = etag != NULL ? *etag : (struct etag){.position = -1},
	    .key = key->n,
	    .headers = headers.n,
	    .body = body.n};
	copy_bytes(copy_bytes(copy_bytes(k->bytes, slice(key->bytes, key->n)),
		       headers),
	    body);
	return k;
}

static void
put_into_slot(struct answer_cache *a, struct slot *s, struct kept *k)
{
	empty_slot(a, s);
	s->kept = k;
	atomic_store(&s->key, k->basis.key);
	a->bytes += bytes_of(k);
	while (a->bytes > MOST_BYTES) {
		a->hand = (a->hand + 1) % SLOTS;
		if (&a->slots[a->hand] != s)
			empty_slot(a, &a->slots[a->hand]);
	}
}

/*
 * Whether the page has links.  They lead to other streams, and nobody looks
 * whether those are written to.
 */
static bool
shows_links(struct request *r)
{
	size_t i;

	for (i = 0; i < page_count(r->page); i++)
		if (page_entry(r->page, i)->link != LINK_NONE)
			return true;
	return false;
}

static bool
may_be_kept(struct request *r, const struct stream *s)
{
	const struct reply *reply = &r->reply;

	return s->is_public && reply->status == 200 &&
	       !buf_failed(&reply->headers) && !buf_failed(&reply->body) &&
	       reply->headers.n + reply->body.n <= MOST_OF_ONE &&
	       !shows_links(r);
}

static enum err
find_settings_age(struct txn *tx, void *arg)
{
	struct stream s;
	enum err e = stream_lookup(tx, slice_str(SETTINGS), &s);

	if (e != ERR_OK && e != ERR_NO_STREAM && e != ERR_DELETED)
		return e;
	*(int64_t *)arg = s.settings.max_age;
	return ERR_OK;
}

/*
 * The $maxAge of $settings itself, which is looked up when that may have
 * changed.  -1: that failed.
 */
static int64_t
settings_age(struct answer_cache *a, struct store *st)
{
	struct settings_age age;

	mutex_lock(&a->mutex);
	age = a->settings_age;
	mutex_unlock(&a->mutex);
	if (lasting_holds(st, &age.lasting))
		return age.max_age;
	age.lasting = lasting_begin(st, slice_str(SETTINGS));
	if (run_read(st, find_settings_age, &age.max_age) != ERR_OK)
		return -1;
	lasting_end(&age.lasting, 0); /* metadata has no age */
	mutex_lock(&a->mutex);
	a->settings_age = age;
	mutex_unlock(&a->mutex);
	return age.max_age;
}

static bool
is_lasting(struct request *r, const struct stream *s)
{
	struct store *st = r->server->store;
	struct answer_basis *b = &r->basis;

	if (!b->stream.is_known || !b->settings.is_known)
		return false;
	lasting_end(&b->stream, s->settings.max_age);
	lasting_end(&b->settings, settings_age(r->server->answers, st));
	return still_holds(st, b);
}

void
answer_cache_keep(
    struct request *r, const struct stream *stream, const struct etag *etag)
{
	struct answer_cache *a = r->server->answers;
	struct slot *s = slot_of(a, r->basis.key);
	struct kept *k;
	struct key key;

	if (!may_be_kept(r, stream) || !is_lasting(r, stream) ||
	    atomic_exchange(&s->asked, r->basis.key) != r->basis.key ||
	    !make_key(&key, r) || (k = make_kept(r, &key, etag)) == NULL)
		return;
	mutex_lock(&a->mutex);
	put_into_slot(a, s, k);
	mutex_unlock(&a->mutex);
}
