#include "config.h"

#include <assert.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "store/base/clock.h"
#include "store/base/mapped.h"
#include "store/node/role.h"

#define FILE_SIZE 4096
#define CALM_MS   15
/*
 * In the word "acked": so many bits for the position; above them stand the
 * lowest ones of the tenure.
 */
#define END_BITS 48
#define END_MASK ((UINT64_C(1) << END_BITS) - 1)

#define URL_WORDS ((CONF_TEXT_MAX + 1) / sizeof(uint64_t))

/*
 * What stands in the file.  Kind, tenure and url belong together: sequence
 * is odd while they change, and another when they have.
 */
struct role {
	_Atomic uint64_t sequence;
	_Atomic uint64_t kind;
	_Atomic uint64_t tenure;
	_Atomic uint64_t has_peers;
	_Atomic int64_t until_mono_ms; /* all that older builds know */
	_Atomic int64_t calm_ms;
	_Atomic uint64_t acked;
	_Atomic uint64_t members;
	_Atomic uint64_t position;
	_Atomic uint64_t master_position;
	_Atomic uint64_t url[URL_WORDS];
	_Atomic uint64_t kept; /* as the masters said */
	_Atomic int64_t until_ms;
	_Atomic int64_t bound_until_ms;
	_Atomic uint64_t is_closing;
	_Atomic uint32_t life; /* a robust futex: role_tie_to_process() */
	_Atomic uint32_t is_unconfirmed;
};

_Static_assert(sizeof(struct role) <= FILE_SIZE, "it fits into the file");

enum err
role_open(struct role **out, const char *dir)
{
	*out = mapped_open(dir, "role", FILE_SIZE, NULL);
	return *out == NULL ? ERR_IO : ERR_OK;
}

void
role_close(struct role **rp)
{
	if (*rp != NULL)
		munmap(*rp, FILE_SIZE);
	*rp = NULL;
}

static bool
is_time_left(struct role *r)
{
	int64_t until = atomic_load(&r->until_ms);

	if (until != 0)
		return clock_boot_ms() < until &&
		       (atomic_load(&r->life) & FUTEX_OWNER_DIED) == 0;
	return clock_mono_ms() < atomic_load(&r->until_mono_ms);
}

static enum role_kind
kind_now(struct role *r)
{
	uint64_t kind = atomic_load(&r->kind);

	if (kind == ROLE_REPLICA)
		return ROLE_REPLICA;
	if (kind == ROLE_MASTER && is_time_left(r))
		return ROLE_MASTER;
	return ROLE_NONE;
}

void
role_look(struct role *r, struct role_view *v)
{
	uint64_t before, url[URL_WORDS];
	size_t i;

	do {
		before = atomic_load(&r->sequence);
		v->kind = kind_now(r);
		v->tenure = atomic_load(&r->tenure);
		for (i = 0; i < URL_WORDS; i++)
			url[i] = atomic_load(&r->url[i]);
	} while (before % 2 != 0 || atomic_load(&r->sequence) != before);
	memcpy(v->url, url, sizeof(url));
	v->url[CONF_TEXT_MAX] = '\0';
	v->position = atomic_load(&r->position);
	v->master_position = atomic_load(&r->master_position);
	if (v->kind == ROLE_NONE)
		v->url[0] = '\0';
}

bool
role_is_master(struct role *r, uint64_t *tenure)
{
	struct role_view now;

	role_look(r, &now);
	if (tenure != NULL)
		*tenure = now.tenure;
	return now.kind == ROLE_MASTER;
}

bool
role_has_peers(struct role *r)
{
	return atomic_load(&r->has_peers) != 0;
}

bool
role_is_calm(struct role *r)
{
	return clock_mono_ms() - atomic_load(&r->calm_ms) < CALM_MS;
}

void
role_note_calm(struct role *r)
{
	atomic_store(&r->calm_ms, clock_mono_ms());
}

/* The position that such a word has if it is of this tenure, else 0. */
static uint64_t
end_in(uint64_t word, uint64_t tenure)
{
	return word >> END_BITS == (tenure & 0xffff) ? word & END_MASK : 0;
}

uint64_t
role_members(struct role *r)
{
	return atomic_load(&r->members);
}

void
role_set_members(struct role *r, uint64_t members)
{
	atomic_store(&r->members, members);
}

uint64_t
role_acked(struct role *r)
{
	uint64_t word = atomic_load(&r->acked);

	return end_in(word, atomic_load(&r->tenure));
}

uint64_t
role_kept(struct role *r)
{
	uint64_t kept = atomic_load(&r->kept), acked = role_acked(r);

	return acked > kept ? acked : kept;
}

void
role_raise_acked(struct role *r, uint64_t tenure, uint64_t end)
{
	uint64_t now = atomic_load(&r->acked);
	uint64_t word = tenure << END_BITS | (end & END_MASK);

	while (atomic_load(&r->tenure) == tenure && end_in(now, tenure) < end &&
	       !atomic_compare_exchange_weak(&r->acked, &now, word))
		continue;
}

void
role_note_unconfirmed(struct role *r)
{
	atomic_store(&r->is_unconfirmed, true);
}

bool
role_take_unconfirmed(struct role *r)
{
	return atomic_exchange(&r->is_unconfirmed, false) != 0;
}

void
role_assume(struct role *r, enum role_kind kind, const char *url)
{
	uint64_t words[URL_WORDS] = {0};
	size_t i, n = strlen(url);

	assert((kind == ROLE_NONE) == (n == 0) && n <= CONF_TEXT_MAX);
	memcpy(words, url, n);
	/* An agent that died here left it odd. */
	atomic_store(&r->sequence, atomic_load(&r->sequence) | 1);
	atomic_store(&r->until_mono_ms, 0); /* first: see is_time_left() */
	atomic_store(&r->until_ms, 0);
	atomic_store(&r->kind, (uint64_t)kind);
	atomic_fetch_add(&r->tenure, 1);
	for (i = 0; i < URL_WORDS; i++)
		atomic_store(&r->url[i], words[i]);
	atomic_fetch_add(&r->sequence, 1);
}

void
role_reset(struct role *r, bool has_peers)
{
	atomic_store(&r->has_peers, has_peers);
	role_assume(r, ROLE_NONE, "");
	atomic_store(&r->acked, 0);
	atomic_store(&r->calm_ms, INT64_MIN / 2);
	role_set_members(r, 0);
	role_set_position(r, 0);
	role_set_master_position(r, 0);
	atomic_store(&r->kept, 0);
	atomic_store(&r->is_closing, false);
	atomic_store(&r->life, 0);
}

/*
 * The kernel marks the robust futexes of a thread that ends, before it closes
 * any file.  The agent's file locks tell of its death as well, but may go after
 * its sockets.
 */
bool
role_tie_to_process(struct role *r)
{
	static struct robust_list_head head;
	static struct robust_list entry;

	assert(gettid() == getpid());
	head.list.next = &entry;
	entry.next = &head.list;
	head.futex_offset = (long)((uintptr_t)&r->life - (uintptr_t)&entry);
	atomic_store(&r->life, (uint32_t)getpid());
	return syscall(SYS_set_robust_list, &head, sizeof(head)) == 0;
}

void
role_prolong(struct role *r, int64_t until_ms)
{
	/* In this order, or slept_ms might be too low. */
	int64_t mono_ms = clock_mono_ms();
	int64_t slept_ms = clock_boot_ms() - mono_ms;

	if (atomic_load(&r->until_ms) >= until_ms)
		return;
	atomic_store(&r->until_ms, until_ms);
	atomic_store(&r->until_mono_ms, until_ms - slept_ms);
}

void
role_note_closing(struct role *r)
{
	atomic_store(&r->is_closing, true);
}

bool
role_is_closing(struct role *r)
{
	return atomic_load(&r->is_closing) != 0;
}

int64_t
role_bound_until(struct role *r)
{
	return atomic_load(&r->bound_until_ms);
}

void
role_bind(struct role *r, int64_t until_ms)
{
	atomic_store(&r->bound_until_ms, until_ms);
}

void
role_set_position(struct role *r, uint64_t position)
{
	atomic_store(&r->position, position);
}

void
role_set_master_position(struct role *r, uint64_t position)
{
	atomic_store(&r->master_position, position);
}

void
role_raise_kept(struct role *r, uint64_t end)
{
	uint64_t now = atomic_load(&r->kept);

	while (now < end && !atomic_compare_exchange_weak(&r->kept, &now, end))
		continue;
}

const char *
role_text(enum role_kind kind)
{
	static const char *const texts[] = {
	    [ROLE_NONE] = "none",
	    [ROLE_REPLICA] = "replica",
	    [ROLE_MASTER] = "master",
	};

	return texts[kind];
}
