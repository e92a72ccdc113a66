#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/segment_hash.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/segments.h"
#include "store/events/block.h"
#include "store/maintenance/splice.h"

/* After the target's name.  The file is a JSON array of the sources' names. */
#define PROOF_SUFFIX ".proof"

/* Some of a source's positions. */
struct span {
	struct segment source;
	uint64_t first, end;
};

/* Gets a block's records within a span.  packed is empty unless that is all. */
typedef enum err records_f(
    void *arg, struct slice records, struct slice packed);

static struct span
span_at(const struct segment_splice *s, size_t i)
{
	const struct segment *sources = s->sources.items;

	return (struct span){sources[i],
	    i == 0 ? s->target.first : sources[i - 1].end,
	    MIN(sources[i].end, s->target.end)};
}

static bool
covers_target(const struct segment_splice *s)
{
	struct span span = {.end = s->target.first};
	size_t i;

	for (i = 0; i < s->sources.n; i++) {
		span = span_at(s, i);
		if (span.first < span.source.first || span.first >= span.end)
			return false;
	}
	return span.end == s->target.end;
}

static struct slice
records_from(struct slice records, uint64_t position)
{
	struct slice rest = records;
	struct block_record r;

	while (block_next(&rest, &r) && block_record_position(&r) < position)
		records = rest;
	return records;
}

static enum err
read_span(const char *dir, const struct span *span, records_f *take, void *arg)
{
	struct buf packed = {0}, records = {0};
	uint64_t position = span->first;
	struct segment_block block;
	struct segment_file *file;
	struct slice part;
	enum err e = segment_file_open(&file, dir, &span->source, NULL);

	while (
	    e == ERR_OK && position < span->end &&
	    (e = segment_file_find(file, position, &block, NULL)) == ERR_OK &&
	    (e = segment_file_read(file, &block, &packed, NULL)) == ERR_OK &&
	    (e = block_unpack(&records, buf_slice(&packed))) == ERR_OK) {
		part = records_from(buf_slice(&records), span->first);
		if (block.last >= span->end)
			part.n -= records_from(part, span->end).n;
		if (part.n < records.n)
			buf_reset(&packed);
		if (part.n > 0)
			e = take(arg, part, buf_slice(&packed));
		position = block.last + 1;
	}
	segment_file_close(&file);
	buf_fini(&packed);
	buf_fini(&records);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

struct prover {
	struct segment_hash hash;
	bool (*proceed)(void *);
	void *arg;
};

/* A records_f. */
static enum err
hash_records(void *arg, struct slice records, struct slice packed)
{
	struct prover *p = arg;

	(void)packed;
	segment_hash_add(&p->hash, records);
	return p->proceed(p->arg) ? ERR_OK : ERR_UNAVAILABLE;
}

enum err
splice_prove(const struct segment_splice *s, bool (*proceed)(void *), void *arg)
{
	struct prover p = {.proceed = proceed, .arg = arg};
	unsigned char hash[SEGMENT_HASH_SIZE];
	struct span span;
	enum err e;
	size_t i;

	segment_hash_init(&p.hash);
	for (i = 0; i < s->sources.n; i++) {
		span = span_at(s, i);
		if ((e = read_span(s->dir, &span, hash_records, &p)) != ERR_OK)
			return e;
	}
	segment_hash_finish(&p.hash, hash);
	return memcmp(hash, s->target.hash, sizeof(hash)) == 0 ? ERR_OK
							       : ERR_NO_EVENT;
}

int
splice_write_proof(const struct segment_splice *s)
{
	char name[SEGMENT_NAME_SIZE], *file, *text;
	json_t *names = json_array();
	size_t i;
	int error;

	for (i = 0; i < s->sources.n; i++) {
		segment_file_name(name, &s->sources.items[i]);
		json_array_append_new(names, json_string(name));
	}
	text = json_dumps(names, JSON_COMPACT);
	segment_file_name(name, &s->target);
	file = xasprintf("%s" PROOF_SUFFIX, name);
	error = text == NULL || json_array_size(names) != s->sources.n
		    ? ENOMEM
		    : files_write(s->proofs, file, text);
	free(file);
	free(text);
	json_decref(names);
	return error;
}

bool
splice_is_proof(const char *name)
{
	return strstr(name, ".db" PROOF_SUFFIX) != NULL;
}

static enum err
add_source(struct segment_splice *s, const char *name)
{
	struct segment source = {0};
	enum err e;

	if (name == NULL || !segment_file_is_named(name))
		return ERR_CORRUPT;
	if ((e = segment_file_describe(s->dir, name, &source)) == ERR_OK)
		segment_array_add(&s->sources, &source);
	return e;
}

enum err
splice_read_proof(struct segment_splice *s)
{
	char name[SEGMENT_NAME_SIZE], *path;
	enum err e = ERR_OK;
	json_t *names;
	size_t i;

	s->sources.n = 0;
	segment_file_name(name, &s->target);
	path = xasprintf("%s/%s" PROOF_SUFFIX, s->proofs, name);
	if ((names = json_load_file(path, 0, NULL)) == NULL)
		e = files_may_exist(path) ? ERR_CORRUPT : ERR_NO_EVENT;
	for (i = 0; e == ERR_OK && i < json_array_size(names); i++)
		e = add_source(s, json_string_value(json_array_get(names, i)));
	json_decref(names);
	free(path);
	return e == ERR_OK && !covers_target(s) ? ERR_CORRUPT : e;
}

/* What is to replace all targets, in the order of positions. */
struct splice_plan {
	struct env *env;
	struct segment_splice splice;
	struct span *spans;
	size_t n;
};

static void
plan_span(struct splice_plan *p, struct span span)
{
	struct span *last = p->n == 0 ? NULL : &p->spans[p->n - 1];

	if (last != NULL && last->end == span.first &&
	    segment_is_equivalent(&last->source, &span.source)) {
		last->end = span.end;
		return;
	}
	p->spans = xrealloc(p->spans, (p->n + 1) * sizeof(*p->spans));
	p->spans[p->n++] = span;
}

static enum err
leave_to_mending(uint64_t first, uint64_t end)
{
	log_error("copy",
	    "the copy's events from position %" PRIu64 " to %" PRIu64
	    " are damaged, and have to be mended from another member",
	    first, end - 1);
	return ERR_OK;
}

static enum err
plan_target(struct splice_plan *p)
{
	struct segment_splice *s = &p->splice;
	char name[SEGMENT_NAME_SIZE];
	enum err e;
	size_t i;

	segment_file_name(name, &s->target);
	if (files_have(s->dir, name))
		return ERR_OK;
	if ((e = splice_read_proof(s)) == ERR_NO_EVENT || e == ERR_CORRUPT)
		return leave_to_mending(s->target.first, s->target.end);
	for (i = 0; e == ERR_OK && i < s->sources.n; i++)
		plan_span(p, span_at(s, i));
	return e;
}

/* A txn_body_f. */
static enum err
plan_targets(struct txn *tx, void *arg)
{
	struct splice_plan *p = arg;
	struct segment *target = &p->splice.target;
	enum err e;

	p->n = 0;
	target->end = 0;
	while ((e = tbl_segments_find(tx, target->end, target)) == ERR_OK)
		if ((e = plan_target(p)) != ERR_OK)
			return e;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* A records_f. */
static enum err
write_records(void *writer, struct slice records, struct slice packed)
{
	struct buf repacked = {0};
	enum err e;

	if (packed.n > 0)
		return segment_writer_add(writer, records, packed);
	if ((e = block_pack(&repacked, records)) == ERR_OK)
		e = segment_writer_add(writer, records, buf_slice(&repacked));
	buf_fini(&repacked);
	return e;
}

static bool
is_whole_source(const struct span *span)
{
	return span->first == span->source.first &&
	       span->end == span->source.end;
}

/* Get a segment that has just the span. */
static enum err
cut_span(const char *dir, const struct span *span, struct segment *out)
{
	struct segment_writer *writer;
	enum err e;

	*out = span->source;
	if (is_whole_source(span))
		return ERR_OK;
	out->first = span->first;
	out->end = span->end;
	out->generation++;
	if ((e = segment_writer_new(&writer, dir)) == ERR_OK &&
	    (e = read_span(dir, span, write_records, writer)) == ERR_OK)
		e = segment_writer_finish(writer, out);
	segment_writer_free(&writer);
	return e;
}

/* A txn_body_f.  Rows overlap until the last one is put. */
static enum err
put_segments(struct txn *tx, void *arg)
{
	const struct segment_array *segments = arg;
	struct counters counters;
	enum err e = tbl_counters_get_for_update(tx, &counters);
	size_t i;

	for (i = 0; e == ERR_OK && i < segments->n; i++)
		e = tbl_segments_put(tx, &segments->items[i]);
	return e;
}

/* Makes room for the next cuts.  If it fails, the next sweep does it. */
static void
remove_if_spent(const struct splice_plan *p, size_t i)
{
	const struct segment *source = &p->spans[i].source;
	char *path;

	if (is_whole_source(&p->spans[i]))
		return;
	while (++i < p->n && p->spans[i].first < source->end)
		if (segment_is_equivalent(&p->spans[i].source, source))
			return;
	path = segment_file_path(p->splice.dir, source);
	disposal_remove(path, PERMIT_INSTALLING);
	free(path);
}

/* Spans without a gap, which together replace whole targets. */
static enum err
apply_run(const struct splice_plan *p, size_t from, size_t to)
{
	struct segment_array segments = {0};
	struct segment s;
	enum err e = ERR_OK;
	size_t i;

	for (i = from; e == ERR_OK && i < to; i++)
		if ((e = cut_span(p->splice.dir, &p->spans[i], &s)) == ERR_OK)
			segment_array_add(&segments, &s);
	if (e == ERR_OK && (e = txn_run_once(p->env, TXN_WRITE_LOCAL,
				put_segments, &segments)) == ERR_OK)
		e = env_flush(p->env);
	for (i = from; e == ERR_OK && i < to; i++)
		remove_if_spent(p, i);
	if (e == ERR_CORRUPT)
		e = leave_to_mending(
		    p->spans[from].first, p->spans[to - 1].end);
	segment_array_fini(&segments);
	return e;
}

enum err
splice_apply(struct env *env, const char *proofs)
{
	struct splice_plan p = {
	    .env = env, .splice = {.dir = env_dir(env), .proofs = proofs}};
	enum err e = txn_run_once(env, TXN_READ, plan_targets, &p);
	size_t from = 0, to;

	for (to = 1; e == ERR_OK && to <= p.n; to++)
		if (to == p.n || p.spans[to].first != p.spans[to - 1].end) {
			e = apply_run(&p, from, to);
			from = to;
		}
	block_reader_invalidate(env);
	segment_array_fini(&p.splice.sources);
	free(p.spans);
	return e;
}
