#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cluster-agent/copy/segment_pool.h"
#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/segments/segment_stub.h"
#include "store/maintenance/splice.h"
#include "store/process/move_state.h"

enum soundness { UNCHECKED, USABLE, UNUSABLE };

struct candidate {
	struct segment segment;
	const char *origin; /* another store's folder that has it, or NULL */
	enum soundness soundness;
	bool is_staged; /* it is in the copy's folder */
	bool is_fetched, is_pinned, is_stub, is_damaged;
};

struct segment_pool {
	char *dir, *folder, *move_folder;
	bool (*proceed)(void *);
	void *arg;
	/* Later ones are newer, and so more likely to match the master's. */
	struct candidate *candidates;
	size_t n;
	uint64_t sound_end;
};

static struct candidate *
find_candidate(const struct segment_pool *p, const struct segment *s)
{
	size_t i;

	for (i = 0; i < p->n; i++)
		if (p->candidates[i].segment.end == s->end &&
		    segment_is_equivalent(&p->candidates[i].segment, s))
			return &p->candidates[i];
	return NULL;
}

static struct candidate *
find_or_add(struct segment_pool *p, const struct segment *s)
{
	struct candidate *c = find_candidate(p, s);

	if (c != NULL)
		return c;
	p->candidates = xrealloc(p->candidates, (p->n + 1) * sizeof(*c));
	p->candidates[p->n] = (struct candidate){.segment = *s};
	return &p->candidates[p->n++];
}

/* What cannot be read here is fetched instead, and so is an old stub. */
static void
add_folder(struct segment_pool *p, const char *folder)
{
	struct segment_array found = {0};
	struct segment_stub stub;
	struct candidate *c;
	size_t i;

	segment_array_scan(&found, folder);
	for (i = 0; i < found.n; i++) {
		if (segment_stub_find(folder, &found.items[i], &stub))
			continue;
		c = find_or_add(p, &found.items[i]);
		if (folder == p->folder)
			c->is_staged = true;
		else
			c->origin = folder;
	}
	segment_array_fini(&found);
}

struct segment_pool *
segment_pool_new(const char *dir, bool (*proceed)(void *), void *arg)
{
	struct segment_pool *p = xmalloc(sizeof(*p));

	*p = (struct segment_pool){.dir = xstrdup(dir),
	    .folder = xasprintf("%s/" DATA_COPY_FOLDER, dir),
	    .move_folder = xasprintf("%s/" MOVE_STAGING, dir),
	    .proceed = proceed,
	    .arg = arg};
	add_folder(p, p->move_folder);
	add_folder(p, p->dir);
	add_folder(p, p->folder);
	return p;
}

void
segment_pool_free(struct segment_pool **pp)
{
	struct segment_pool *p = *pp;

	free(p->candidates);
	free(p->move_folder);
	free(p->folder);
	free(p->dir);
	free(p);
	*pp = NULL;
}

static int
unstage(const struct segment_pool *p, const struct segment *s)
{
	char *path = segment_file_path(p->folder, s);
	const int error = disposal_remove(path, PERMIT_STAGED);

	free(path);
	return error;
}

/* It fails if the old store has rewritten the file, or without hard links. */
static bool
link_candidate(const struct segment_pool *p, const struct candidate *c)
{
	char name[SEGMENT_NAME_SIZE], *from, *to;
	bool is_linked;

	segment_file_name(name, &c->segment);
	from = xasprintf("%s/%s", c->origin, name);
	to = xasprintf("%s/%s", p->folder, name);
	if (!(is_linked = link(from, to) == 0))
		log_info("copy", "cannot reuse %s: %s", from, strerror(errno));
	free(from);
	free(to);
	return is_linked;
}

static void
log_damage(void *pool, const struct segment_damage *damage)
{
	(void)pool;
	log_warn("copy", "%s", damage->sentence);
}

static bool
keep_checking(void *pool, uint64_t bytes_read)
{
	const struct segment_pool *p = pool;

	(void)bytes_read;
	return p->proceed(p->arg);
}

/* Have it in the copy's folder, and checked.  ENOENT: it is of no use. */
static int
stage_candidate(struct segment_pool *p, struct candidate *c)
{
	const struct segment_check check = {.on_damage = log_damage,
	    .proceed = keep_checking,
	    .arg = p,
	    .skips_hash = true};
	enum err e;

	if (c == NULL || c->soundness == UNUSABLE)
		return ENOENT;
	if (c->soundness == USABLE)
		return 0;
	c->is_staged = c->is_staged || link_candidate(p, c);
	e = c->is_staged ? segment_file_check(p->folder, &c->segment, &check)
			 : ERR_CORRUPT;
	if (e == ERR_UNAVAILABLE || e == ERR_NO_MEMORY)
		return e == ERR_UNAVAILABLE ? ECANCELED : ENOMEM;
	c->soundness = e == ERR_OK ? USABLE : UNUSABLE;
	return e == ERR_OK ? 0 : ENOENT;
}

static int
stage_sources(struct segment_pool *p, const struct segment_splice *s)
{
	int error = 0;
	size_t i;

	for (i = 0; error == 0 && i < s->sources.n; i++)
		error =
		    stage_candidate(p, find_candidate(p, &s->sources.items[i]));
	return error;
}

/* One with the target's own range has another hash, so it cannot match. */
static const struct segment *
find_source(const struct segment_pool *p, const struct segment *target,
    uint64_t position)
{
	const struct segment *s;
	size_t i;

	for (i = p->n; i-- > 0;) {
		s = &p->candidates[i].segment;
		if (s->first <= position && position < s->end &&
		    p->candidates[i].soundness != UNUSABLE &&
		    !p->candidates[i].is_stub &&
		    (s->first != target->first || s->end != target->end))
			return s;
	}
	return NULL;
}

static bool
choose_sources(const struct segment_pool *p, struct segment_splice *s)
{
	uint64_t position = s->target.first;
	const struct segment *source;

	s->sources.n = 0;
	while (position < s->target.end) {
		if ((source = find_source(p, &s->target, position)) == NULL)
			return false;
		segment_array_add(&s->sources, source);
		position = source->end;
	}
	return true;
}

static int
prove_sources(struct segment_pool *p, struct segment_splice *s)
{
	int error = ENOENT;
	enum err e;

	/* Each failure has ruled a candidate out. */
	while (error == ENOENT && choose_sources(p, s))
		error = stage_sources(p, s);
	if (error != 0)
		return error;
	if ((e = splice_prove(s, p->proceed, p->arg)) == ERR_OK)
		return splice_write_proof(s);
	return e == ERR_UNAVAILABLE ? ECANCELED : ENOENT;
}

static int
pin_sources(struct segment_pool *p, const struct segment *target)
{
	struct segment_splice s = {
	    .dir = p->folder, .proofs = p->folder, .target = *target};
	int error =
	    splice_read_proof(&s) == ERR_OK ? stage_sources(p, &s) : ENOENT;
	size_t i;

	if (error == ENOENT)
		error = prove_sources(p, &s);
	for (i = 0; error == 0 && i < s.sources.n; i++)
		find_or_add(p, &s.sources.items[i])->is_pinned = true;
	segment_array_fini(&s.sources);
	/* A damaged file of the target's name would take precedence. */
	return error == 0 ? unstage(p, target) : error;
}

int
segment_pool_pin(struct segment_pool *p, const struct segment *target)
{
	struct candidate *same = find_candidate(p, target);
	int error = stage_candidate(p, same);
	const bool is_damaged = error == 0 && same->is_damaged;

	if (error == 0)
		same->is_pinned = true;
	else if (error == ENOENT)
		error = pin_sources(p, target);
	if (error == 0 && !is_damaged && target->first <= p->sound_end)
		p->sound_end = MAX(p->sound_end, target->end);
	return error;
}

uint64_t
segment_pool_sound_end(const struct segment_pool *p)
{
	return p->sound_end;
}

int
segment_pool_add(struct segment_pool *p, const struct segment *s)
{
	struct candidate *c = find_or_add(p, s);
	struct segment_stub stub;
	int error;

	assert(!c->is_pinned);
	*c = (struct candidate){.segment = *s,
	    .is_staged = true,
	    .is_fetched = true,
	    .is_stub = segment_stub_find(p->folder, s, &stub)};
	error = stage_candidate(p, c);
	return error == ENOENT ? EBADMSG : error;
}

void
segment_pool_accept_damage(struct segment_pool *p, const struct segment *s)
{
	struct candidate *c = find_candidate(p, s);

	assert(c != NULL && c->is_staged);
	c->soundness = USABLE;
	c->is_damaged = true;
}

void
segment_pool_unpin_all(struct segment_pool *p)
{
	size_t i;

	for (i = 0; i < p->n; i++)
		p->candidates[i].is_pinned = false;
	p->sound_end = 0;
}

int
segment_pool_prune(struct segment_pool *p, uint64_t position)
{
	struct candidate *c;
	int error = 0;
	size_t i;

	for (i = 0; error == 0 && i < p->n; i++) {
		c = &p->candidates[i];
		if (!c->is_staged || c->is_pinned || c->segment.end > position)
			continue;
		error = unstage(p, &c->segment);
		c->is_staged = false;
		c->soundness = UNUSABLE;
	}
	return error;
}

struct segment_count
segment_pool_count_reused(const struct segment_pool *p)
{
	struct segment_count count = {0};
	size_t i;

	for (i = 0; i < p->n; i++)
		if (p->candidates[i].is_pinned &&
		    !p->candidates[i].is_fetched) {
			count.files++;
			count.bytes += p->candidates[i].segment.bytes;
		}
	return count;
}
