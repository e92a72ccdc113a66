#include "config.h"

#include <assert.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/mutex.h"
#include "store/process/stats/clients.h"
#include "store/process/stats/clients_file.h"

#define BUCKETS 1024 /* a power of two */

/* A client as its process knows it. */
struct known {
	struct clients_client client;
	uint64_t hash;
	uint32_t next; /* in its bucket: a number from 1 on; 0: none */
	uint32_t open; /* long calls; while there are any it stays */
};

struct clients {
	struct clients_part *part;
	int fd; /* has the locks of our part */
	struct mutex lock;
	struct known known[CLIENTS_MAX];
	uint32_t buckets[BUCKETS]; /* as next */
	uint32_t nclients, ncalls;
	uint32_t callers[CLIENTS_MAX_CALLS]; /* of each call, in known; of one
						 that has ended, the next such,
						 as free_call */
	uint32_t free_call;                  /* a number from 1 on; 0: none */
};

_Static_assert(CLIENTS_MAX > CLIENTS_MAX_CALLS,
    "there is always a client without a long call");
_Static_assert(sizeof(struct clients_client) % sizeof(uint64_t) == 0 &&
		   sizeof(struct clients_call) % sizeof(uint64_t) == 0,
    "they consist of words");

enum err
clients_open(struct clients **out, const char *dir)
{
	struct clients *c = xcalloc(1, sizeof(*c));
	enum err e = clients_file_claim(&c->part, &c->fd, dir);

	*out = NULL;
	if (e != ERR_OK) {
		free(c);
		return e;
	}
	mutex_init(&c->lock);
	*out = c;
	return ERR_OK;
}

void
clients_close(struct clients **cp)
{
	struct clients *c = *cp;

	if (c == NULL)
		return;
	clients_file_release(&c->part, &c->fd);
	mutex_fini(&c->lock);
	free(c);
	*cp = NULL;
}

/* The part that fits in size bytes with a NUL. */
static struct slice
cut(struct slice text, size_t size)
{
	if (text.n < size)
		return text;
	text.n = size - 1;
	while (text.n > 0 && ((unsigned char)text.p[text.n] & 0xc0) == 0x80)
		text.n--;
	return text;
}

static struct clients_caller
cut_all(const struct clients_caller *caller)
{
	return (struct clients_caller){
	    .name = cut(caller->name, CLIENTS_NAME_SIZE),
	    .login = cut(caller->login, CLIENTS_LOGIN_SIZE),
	    .address = cut(caller->address, CLIENTS_ADDRESS_SIZE),
	    .port = caller->port};
}

/* Into an array of zeros. */
static void
copy(char *out, struct slice text)
{
	if (text.n > 0)
		memcpy(out, text.p, text.n);
}

static struct clients_who
who_of(const struct clients_caller *caller)
{
	struct clients_who who = {.port = caller->port};

	copy(who.name, caller->name);
	copy(who.login, caller->login);
	copy(who.address, caller->address);
	return who;
}

int
clients_who_compare(const struct clients_who *a, const struct clients_who *b)
{
	bool has_name = a->name[0] != '\0';
	int order = (b->name[0] != '\0') - has_name;

	if (order == 0)
		order = strcmp(a->name, b->name);
	if (order == 0)
		order = strcmp(a->address, b->address);
	if (order == 0 && !has_name)
		order = (a->port > b->port) - (a->port < b->port);
	return order;
}

static uint64_t
mix(uint64_t hash, uint64_t more)
{
	hash = (hash ^ more) * UINT64_C(0x9e3779b97f4a7c15);
	return hash ^ hash >> 32;
}

static uint64_t
mix_text(uint64_t hash, struct slice text)
{
	uint64_t more;

	for (; text.n >= sizeof(more); text = slice_from(text, sizeof(more))) {
		memcpy(&more, text.p, sizeof(more));
		hash = mix(hash, more);
	}
	more = text.n;
	copy((char *)&more + 1, text);
	return mix(hash, more);
}

uint64_t
clients_group_hash(struct slice stream, struct slice group)
{
	return mix_text(mix_text(0, stream), group) | 1;
}

static uint64_t
hash_caller(const struct clients_caller *caller)
{
	uint64_t hash = caller->name.n == 0 ? caller->port : 0;

	return mix_text(mix_text(hash, caller->name), caller->address);
}

/* As clients_who_compare(). */
static bool
is_caller(const struct clients_who *known, const struct clients_caller *caller)
{
	return slice_is(caller->name, known->name) &&
	       slice_is(caller->address, known->address) &&
	       (caller->name.n > 0 || caller->port == known->port);
}

static uint32_t
find_client(
    const struct clients *c, const struct clients_caller *caller, uint64_t hash)
{
	uint32_t i = c->buckets[hash % BUCKETS];

	while (i != 0 && !(c->known[i - 1].hash == hash &&
			     is_caller(&c->known[i - 1].client.who, caller)))
		i = c->known[i - 1].next;
	return i;
}

/* Drop the client that has been idle longest. */
static uint32_t
evict_idlest(struct clients *c)
{
	uint32_t i, found = CLIENTS_MAX, *link;

	for (i = 0; i < CLIENTS_MAX; i++)
		if (c->known[i].open == 0 &&
		    (found == CLIENTS_MAX ||
			c->known[i].client.last < c->known[found].client.last))
			found = i;
	assert(found < CLIENTS_MAX);
	link = &c->buckets[c->known[found].hash % BUCKETS];
	while (*link != found + 1)
		link = &c->known[*link - 1].next;
	*link = c->known[found].next;
	return found + 1;
}

static uint32_t
add_client(
    struct clients *c, const struct clients_caller *caller, uint64_t hash)
{
	uint32_t *bucket = &c->buckets[hash % BUCKETS];
	uint32_t i =
	    c->nclients < CLIENTS_MAX ? ++c->nclients : evict_idlest(c);

	c->known[i - 1] = (struct known){
	    .client = {.who = who_of(caller), .since = clock_recent_ticks()},
	    .hash = hash,
	    .next = *bucket};
	*bucket = i;
	return i;
}

/* Many clients send a login with some of their calls alone. */
static bool
has_changed(const struct clients_who *known, const struct clients_caller *now)
{
	return known->port != now->port ||
	       (now->login.n > 0 && !slice_is(now->login, known->login));
}

static void
update_who(struct clients_who *known, const struct clients_caller *now)
{
	known->port = now->port;
	if (now->login.n == 0)
		return;
	memset(known->login, 0, sizeof(known->login));
	copy(known->login, now->login);
}

static void
change_word(_Atomic uint64_t *word, uint64_t value)
{
	atomic_store_explicit(word, value, memory_order_relaxed);
}

/* A client has made more calls.  Returns its index in known. */
static uint32_t
count_calls(
    struct clients *c, const struct clients_caller *caller, uint64_t calls)
{
	uint64_t hash = hash_caller(caller);
	uint32_t i = find_client(c, caller, hash);
	bool is_new = i == 0;
	struct clients_client *client;
	_Atomic uint64_t *row;

	if (is_new)
		i = add_client(c, caller, hash);
	client = &c->known[--i].client;
	client->last = clock_recent_ticks();
	client->calls += calls;
	row = c->part->clients[i];
	if (is_new || has_changed(&client->who, caller)) {
		update_who(&client->who, caller);
		clients_row_fill(row, client, CLIENTS_WORDS(*client));
		atomic_store(&c->part->nclients, c->nclients);
		return i;
	}
	change_word(&row[CLIENTS_WORD(struct clients_client, last)],
	    (uint64_t)client->last);
	change_word(
	    &row[CLIENTS_WORD(struct clients_client, calls)], client->calls);
	return i;
}

void
clients_record(struct clients *c, const struct clients_caller *caller)
{
	struct clients_caller who = cut_all(caller);

	if (c == NULL)
		return;
	mutex_lock(&c->lock);
	count_calls(c, &who, 1);
	mutex_unlock(&c->lock);
}

/* 0: there is none. */
static uint32_t
alloc_call(struct clients *c)
{
	uint32_t call = c->free_call;

	if (call != 0)
		c->free_call = c->callers[call - 1];
	else if (c->ncalls < CLIENTS_MAX_CALLS)
		call = ++c->ncalls;
	return call;
}

static void
set_about(struct clients_call *call, const struct clients_about *about)
{
	char *names = call->stream_and_group;

	assert(about->stream.n + about->group.n + 2 <=
	       sizeof(call->stream_and_group));
	copy(names, about->stream);
	copy(names + about->stream.n + 1, about->group);
	if (about->kind == CLIENTS_CONSUMER)
		call->group = clients_group_hash(about->stream, about->group);
}

uint32_t
clients_begin(struct clients *c, const struct clients_caller *caller,
    const struct clients_about *about)
{
	struct clients_caller who = cut_all(caller);
	struct clients_call call = {.who = who_of(&who),
	    .since = clock_now_ticks(),
	    .kind = about->kind};
	uint32_t i;

	if (c == NULL)
		return 0;
	set_about(&call, about);
	mutex_lock(&c->lock);
	if ((i = alloc_call(c)) != 0) {
		c->callers[i - 1] = count_calls(c, &who, 0);
		c->known[c->callers[i - 1]].open++;
		clients_row_fill(
		    c->part->calls[i - 1], &call, CLIENTS_WORDS(call));
		atomic_store(&c->part->ncalls, c->ncalls);
	}
	mutex_unlock(&c->lock);
	return i;
}

void
clients_end(struct clients *c, uint32_t call)
{
	if (call == 0)
		return;
	mutex_lock(&c->lock);
	clients_row_empty(c->part->calls[call - 1]);
	c->known[c->callers[call - 1]].open--;
	c->callers[call - 1] = c->free_call;
	c->free_call = call;
	mutex_unlock(&c->lock);
}

void
clients_progress(struct clients *c, uint32_t call, uint64_t sent, int64_t held)
{
	_Atomic uint64_t *row;

	if (call == 0)
		return;
	row = c->part->calls[call - 1];
	atomic_fetch_add_explicit(&row[CLIENTS_WORD(struct clients_call, sent)],
	    sent, memory_order_relaxed);
	atomic_fetch_add_explicit(&row[CLIENTS_WORD(struct clients_call, held)],
	    (uint64_t)held, memory_order_relaxed);
}
