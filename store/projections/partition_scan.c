#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/json/string.h"
#include "store/bdb/tables/streams.h"
#include "store/events/page.h"
#include "store/process/transaction.h"
#include "store/projections/partition_scan.h"
#include "store/projections/readers.h"

#define MAX_VALUES    1000000
#define MAX_READS     1000000 /* of partitions, in all */
#define READS_AT_ONCE 1000    /* in one snapshot */

/* A transaction that is retried continues where it left off. */
struct progress {
	struct partition_scan *scan;
	const struct projection_reader *reader;
	char raw[STREAM_MAX_META_NAME];
	struct slice after;
	size_t reads;
	bool is_done; /* with this reader */
};

static void
add_text(struct partition_scan *s, struct slice text)
{
	struct guid digest;

	s->has_more =
	    s->has_more || s->digests.n == MAX_VALUES * sizeof(digest);
	if (s->has_more || text.n == 0 || text.n > STREAM_MAX_NAME)
		return;
	guid_from_name(&digest, text);
	buf_add_slice(&s->digests, slice(&digest, sizeof(digest)));
}

/* json_parse() has bounded the depth. */
static void
add_values(struct partition_scan *s, struct json_value v)
{
	struct json_value part;
	struct buf text = {0};
	struct json_iter it;
	struct slice name;

	if (v.kind == JSON_KIND_STRING)
		json_unescape(&text, v.text);
	add_text(s, v.kind == JSON_KIND_NUMBER ? v.text : buf_slice(&text));
	buf_fini_part(&text, &s->digests);
	json_iter_init(&it, v);
	while (v.kind == JSON_KIND_OBJECT ? json_iter_member(&it, &name, &part)
					  : json_iter_next(&it, &part))
		add_values(s, part);
}

void
partition_scan_add(struct partition_scan *s, const struct entry *e)
{
	struct json_value v;

	add_text(s, e->stream);
	if (!s->has_more && json_parse(&v, e->event.data, NULL))
		add_values(s, v);
	if (!s->has_more && json_parse(&v, e->event.metadata, NULL))
		add_values(s, v);
}

static int
compare_digests(const void *a, const void *b)
{
	return guid_cmp(a, b);
}

static void
match_partition(const struct progress *p, struct slice name)
{
	struct partition_scan *s = p->scan;
	struct guid digest;

	guid_from_name(&digest, name);
	if (bsearch(&digest, s->digests.p, s->digests.n / sizeof(digest),
		sizeof(digest), compare_digests) == NULL)
		return;
	s->found = xrealloc(s->found, (s->n + 1) * sizeof(*s->found));
	s->found[s->n++] =
	    (struct found_partition){p->reader->name, xstrndup(name.p, name.n)};
}

/* A tbl_streams_each_f.  ERR_TAKEN ends the walk, ERR_TOO_LARGE the scan. */
static enum err
visit_state(void *arg, struct slice name, const struct stream_record *r)
{
	struct progress *p = arg;

	(void)r;
	if (!slice_starts(name, p->reader->state_prefix))
		return ERR_TAKEN;
	if (p->scan->n == PARTITION_SCAN_MAX || p->reads == MAX_READS)
		return ERR_TOO_LARGE;
	match_partition(p, slice_from(name, strlen(p->reader->state_prefix)));
	memcpy(p->raw, name.p, name.n);
	p->after = slice(p->raw, name.n);
	p->is_done = ++p->reads % READS_AT_ONCE != 0;
	return p->is_done ? ERR_OK : ERR_TAKEN;
}

static enum err
scan_states(struct txn *tx, void *arg)
{
	struct progress *p = arg;
	const struct tbl_streams_walk walk = {
	    .after = p->after, .each = visit_state, .arg = p};
	enum err e;

	p->is_done = true;
	e = tbl_streams_each(tx, &walk);
	return e == ERR_TAKEN ? ERR_OK : e;
}

void
partition_scan_run(struct partition_scan *s, struct store *st,
    const struct projection_readers *readers)
{
	const size_t n = s->digests.n / sizeof(struct guid);
	struct progress p = {.scan = s};
	size_t i;
	enum err e = buf_error(&s->digests);

	if (n > 0)
		qsort(s->digests.p, n, sizeof(struct guid), compare_digests);
	for (i = 0; i < readers->n && n > 0; i++) {
		p.reader = &readers->all[i];
		p.after = slice_str(p.reader->state_prefix);
		p.is_done = !p.reader->has_read;
		while (e == ERR_OK && !p.is_done)
			e = transaction_read(st, scan_states, &p);
	}
	s->has_more = s->has_more || e != ERR_OK;
}

void
partition_scan_fini(struct partition_scan *s)
{
	while (s->n > 0)
		free(s->found[--s->n].name);
	free(s->found);
	buf_fini(&s->digests);
}
