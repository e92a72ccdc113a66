#include "config.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/mapped.h"
#include "lib/mutex.h"
#include "store/process/stats/clients.h"

#define BUCKETS 1024 /* a power of two */
#define PARTS   64
#define PART_BYTES \
	((sizeof(struct part) + MAPPED_PAGE - 1) / MAPPED_PAGE * MAPPED_PAGE)

#define READ_TRIES 100

#define WORDS(type) (sizeof(type) / sizeof(uint64_t))

/* Where a member of 8 bytes stands in a row, to be changed by itself. */
#define WORD_AT(type, member) (1 + offsetof(type, member) / sizeof(uint64_t))

/*
 * A process's part of the file.  A row is a version, then a struct word by
 * word.  The version is odd while the row is empty or incomplete, so readers
 * need no lock, and nobody waits for them.
 */
struct part {
	_Atomic uint64_t nclients, ncalls; /* rows that were ever filled */
	_Atomic uint64_t clients[CLIENTS_MAX][1 + WORDS(struct clients_client)];
	_Atomic uint64_t
	    calls[CLIENTS_MAX_CALLS][1 + WORDS(struct clients_call)];
};

/* A client as its process knows it. */
struct known {
	struct clients_client client;
	uint64_t hash;
	uint32_t next; /* in its bucket: a number from 1 on; 0: none */
	uint32_t open; /* long calls; while there are any it stays */
};

struct clients {
	struct part *part;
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

/*
 * One thread at a time may fill or empty a row.  Each word is released, and
 * acquired, so that the version is right.
 */
static void
fill_row(_Atomic uint64_t *row, const void *from, size_t nwords)
{
	uint64_t version = atomic_load(row) | 1, value;
	size_t i;

	atomic_store(row, version);
	for (i = 0; i < nwords; i++) {
		memcpy(&value, (const char *)from + i * sizeof(value),
		    sizeof(value));
		atomic_store_explicit(&row[1 + i], value, memory_order_release);
	}
	atomic_store(row, version + 1);
}

/* The name of its stream may hold a value that is erased later. */
static void
empty_call(_Atomic uint64_t *row)
{
	size_t i;

	atomic_store(row, atomic_load(row) | 1);
	for (i = 0; i < WORDS(struct clients_call); i++)
		atomic_store_explicit(&row[1 + i], 0, memory_order_release);
}

/* False: the row is empty. */
static bool
read_row(void *to, _Atomic uint64_t *row, size_t nwords)
{
	unsigned int tries;
	uint64_t version, value;
	size_t i;

	for (tries = 0; tries < READ_TRIES; tries++) {
		version = atomic_load(row);
		if ((version & 1) != 0)
			continue;
		for (i = 0; i < nwords; i++) {
			value = atomic_load_explicit(
			    &row[1 + i], memory_order_acquire);
			memcpy((char *)to + i * sizeof(value), &value,
			    sizeof(value));
		}
		if (atomic_load(row) == version)
			return true;
	}
	return false;
}

static bool
lock_byte(int fd, size_t at)
{
	struct flock lock = files_range(F_WRLCK, (off_t)at, 1);

	return fcntl(fd, F_OFD_SETLK, &lock) == 0;
}

/*
 * The lock on the byte of its number says whose the part is; that on another
 * one, that nothing of who had it before is left.
 */
static enum err
claim_part(struct part **out, int fd)
{
	struct part *part;
	size_t i = 0, call;

	while (i < PARTS && !lock_byte(fd, i))
		i++;
	if (i == PARTS)
		return ERR_BUSY;
	part = mapped_part(fd, (off_t)(i * PART_BYTES), PART_BYTES);
	if (part == NULL)
		return ERR_IO;
	*out = part;
	for (call = 0;
	     call < CLIENTS_MAX_CALLS && call < atomic_load(&part->ncalls);
	     call++)
		empty_call(part->calls[call]);
	atomic_store(&part->nclients, 0);
	atomic_store(&part->ncalls, 0);
	return lock_byte(fd, PARTS + i) ? ERR_OK : ERR_IO;
}

enum err
clients_open(struct clients **out, const char *dir)
{
	struct clients *c;
	int fd = files_open(dir, DATA_CLIENTS), saved;
	enum err e;

	*out = NULL;
	if (fd < 0)
		return ERR_IO;
	c = xcalloc(1, sizeof(*c));
	c->fd = fd;
	mutex_init(&c->lock);
	if ((e = claim_part(&c->part, fd)) != ERR_OK) {
		saved = errno;
		clients_close(&c);
		errno = saved;
	}
	*out = c;
	return e;
}

void
clients_close(struct clients **cp)
{
	struct clients *c = *cp;

	if (c == NULL)
		return;
	if (c->part != NULL)
		munmap(c->part, PART_BYTES);
	close(c->fd);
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

/* The order in which clients are listed; 0: it is the same one. */
static int
compare_who(const struct clients_who *a, const struct clients_who *b)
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

static uint64_t
hash_group(struct slice stream, struct slice group)
{
	return mix_text(mix_text(0, stream), group) | 1;
}

static uint64_t
hash_caller(const struct clients_caller *caller)
{
	uint64_t hash = caller->name.n == 0 ? caller->port : 0;

	return mix_text(mix_text(hash, caller->name), caller->address);
}

/* As compare_who(). */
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
		fill_row(row, client, WORDS(*client));
		atomic_store(&c->part->nclients, c->nclients);
		return i;
	}
	change_word(
	    &row[WORD_AT(struct clients_client, last)], (uint64_t)client->last);
	change_word(&row[WORD_AT(struct clients_client, calls)], client->calls);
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
		call->group = hash_group(about->stream, about->group);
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
		fill_row(c->part->calls[i - 1], &call, WORDS(call));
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
	empty_call(c->part->calls[call - 1]);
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
	atomic_fetch_add_explicit(&row[WORD_AT(struct clients_call, sent)],
	    sent, memory_order_relaxed);
	atomic_fetch_add_explicit(&row[WORD_AT(struct clients_call, held)],
	    (uint64_t)held, memory_order_relaxed);
}

static int
compare_clients(const void *a, const void *b)
{
	const struct clients_client *one = a, *other = b;

	return compare_who(&one->who, &other->who);
}

static int
compare_calls(const void *a, const void *b)
{
	const struct clients_call *one = a, *other = b;
	int order = compare_who(&one->who, &other->who);

	return order != 0
		   ? order
		   : (one->since > other->since) - (one->since < other->since);
}

/* Grow the list for all that a part has.  False: out of memory. */
static bool
grow_list(struct clients_list *l, uint64_t nclients, uint64_t ncalls)
{
	void *p = realloc(l->clients,
	    (l->nclients + nclients + ncalls + 1) * sizeof(*l->clients));

	if (p == NULL)
		return false;
	l->clients = p;
	p = realloc(l->calls, (l->ncalls + ncalls + 1) * sizeof(*l->calls));
	if (p == NULL)
		return false;
	l->calls = p;
	return true;
}

/* A long call says of its client what that one's row may not say any more. */
static void
add_caller(struct clients_list *l, const struct clients_call *call)
{
	l->clients[l->nclients++] = (struct clients_client){
	    .who = call->who, .since = call->since, .last = call->since};
}

static enum err
add_part(struct clients_list *l, struct part *part)
{
	uint64_t nclients = atomic_load(&part->nclients),
		 ncalls = atomic_load(&part->ncalls), i;

	if (!grow_list(l, nclients, ncalls))
		return ERR_NO_MEMORY;
	for (i = 0; i < nclients; i++)
		l->nclients += read_row(&l->clients[l->nclients],
		    part->clients[i], WORDS(*l->clients));
	for (i = 0; i < ncalls; i++)
		if (read_row(
			&l->calls[l->ncalls], part->calls[i], WORDS(*l->calls)))
			add_caller(l, &l->calls[l->ncalls++]);
	return ERR_OK;
}

/* This process's own locks are shown as well: they are another open file's. */
static bool
is_in_use(int fd, size_t i)
{
	struct flock lock = files_range(F_WRLCK, (off_t)(PARTS + i), 1);

	return fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

static enum err
read_part(int fd, size_t i, struct clients_list *l)
{
	struct part *part = mmap(NULL, PART_BYTES, PROT_READ, MAP_SHARED, fd,
	    (off_t)(i * PART_BYTES));
	enum err e;

	if (part == MAP_FAILED)
		return ERR_IO;
	e = add_part(l, part);
	munmap(part, PART_BYTES);
	return e;
}

/* Add the part of each live process.  Without a file there is none. */
static enum err
read_parts(const char *dir, struct clients_list *l)
{
	char *path = xasprintf("%s/" DATA_CLIENTS, dir);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	enum err e = ERR_OK;
	size_t i;

	free(path);
	if (fd < 0)
		return errno == ENOENT ? ERR_OK : ERR_IO;
	for (i = 0; i < PARTS && e == ERR_OK; i++)
		if (is_in_use(fd, i))
			e = read_part(fd, i, l);
	close(fd);
	return e;
}

/* What two processes know of the same client. */
static void
merge(struct clients_client *c, const struct clients_client *other)
{
	const struct clients_client *later = other->last > c->last ? other : c,
				    *earlier = later == c ? other : c;
	struct clients_who who = later->who;

	if (who.login[0] == '\0')
		memcpy(who.login, earlier->who.login, sizeof(who.login));
	c->who = who;
	c->calls += other->calls;
	c->last = later->last;
	if (other->since < c->since)
		c->since = other->since;
}

static void
merge_clients(struct clients_list *l)
{
	size_t i, n = 0;

	for (i = 0; i < l->nclients; i++)
		if (n > 0 &&
		    compare_clients(&l->clients[n - 1], &l->clients[i]) == 0)
			merge(&l->clients[n - 1], &l->clients[i]);
		else
			l->clients[n++] = l->clients[i];
	l->nclients = n;
}

/* Give each client its calls, and leave out the idle ones. */
static void
attach_calls(struct clients_list *l)
{
	const int64_t idle = CLIENTS_IDLE_S * (int64_t)CLOCK_TICKS_PER_S;
	struct clients_client *c;
	size_t i, n = 0, call = 0;

	for (i = 0; i < l->nclients; i++) {
		c = &l->clients[i];
		c->first_open = call;
		while (call < l->ncalls &&
		       compare_who(&c->who, &l->calls[call].who) == 0)
			call++;
		c->nopen = call - c->first_open;
		if (c->nopen > 0 || !clock_has_elapsed(c->last, idle))
			l->clients[n++] = *c;
	}
	l->nclients = n;
}

enum err
clients_list_read(struct clients_list *l, const char *dir)
{
	enum err e;

	*l = (struct clients_list){.nclients = 0};
	e = read_parts(dir, l);
	if (e != ERR_OK) {
		clients_list_fini(l);
		return e;
	}
	if (l->nclients == 0)
		return ERR_OK;
	qsort(l->clients, l->nclients, sizeof(*l->clients), compare_clients);
	qsort(l->calls, l->ncalls, sizeof(*l->calls), compare_calls);
	merge_clients(l);
	attach_calls(l);
	return ERR_OK;
}

void
clients_list_fini(struct clients_list *l)
{
	free(l->clients);
	free(l->calls);
	*l = (struct clients_list){.nclients = 0};
}

static const char *const kinds[CLIENTS_KINDS] = {
    [CLIENTS_SUBSCRIPTION] = "subscription",
    [CLIENTS_CONSUMER] = "consumer",
    [CLIENTS_APPENDS] = "appends",
};

static json_t *
json_time(int64_t ticks)
{
	char text[CLOCK_TEXT_SIZE];

	clock_print(text, ticks);
	return json_string(text);
}

static json_t *
call_json(const struct clients_call *c)
{
	json_t *o = json_pack("{s:s, s:o, s:I}", "kind", kinds[c->kind],
	    "since", json_time(c->since), "sent", (json_int_t)c->sent);

	if (c->kind != CLIENTS_APPENDS)
		json_object_set_new(
		    o, "stream", json_string(clients_stream(c)));
	if (c->kind == CLIENTS_CONSUMER) {
		json_object_set_new(o, "group", json_string(clients_group(c)));
		json_object_set_new(
		    o, "held", json_integer((json_int_t)c->held));
	}
	return o;
}

static json_t *
client_json(const struct clients_list *l, const struct clients_client *c)
{
	json_t *open = json_array(),
	       *o = json_pack("{s:s, s:s, s:s, s:i, s:o, s:o, s:I, s:o}",
		   "name", c->who.name, "login", c->who.login, "address",
		   c->who.address, "port", (int)c->who.port, "since",
		   json_time(c->since), "last", json_time(c->last), "calls",
		   (json_int_t)c->calls, "open", open);
	size_t i;

	for (i = 0; i < c->nopen; i++)
		json_array_append_new(
		    open, call_json(&l->calls[c->first_open + i]));
	return o;
}

json_t *
clients_list_json(const struct clients_list *l)
{
	json_t *all = json_array();
	size_t i;

	for (i = 0; i < l->nclients; i++)
		json_array_append_new(all, client_json(l, &l->clients[i]));
	return all;
}
