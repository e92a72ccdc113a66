#include "config.h"

#include "lib/array_size.h"
#include "lib/be.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/tbl.h"

#define APPLIED_KEY      "applied"
#define APPLIED_SIZE     32
#define OLD_APPLIED_SIZE 24 /* without the digest */
#define CLUSTER_KEY      "cluster"
#define CLUSTER_MAX      32768 /* bytes */
#define TERMS_KEY        "terms"
#define TERM_SIZE        24
#define MAX_TERMS        1024

static const char *const keys[] = {APPLIED_KEY, CLUSTER_KEY, TERMS_KEY};

struct terms {
	unsigned char raw[MAX_TERMS][TERM_SIZE];
	size_t n;
};

bool
log_points_conflict(struct log_point a, struct log_point b)
{
	if (a.term == 0 || b.term == 0)
		return false;
	if (a.term != b.term)
		return a.term < b.term ? a.index >= b.index
				       : a.index <= b.index;
	if (a.digest == 0 || b.digest == 0)
		return false;
	return a.index == b.index ? a.digest != b.digest
				  : a.digest >> 32 != b.digest >> 32;
}

/* Without the row, raw stays as it is. */
static enum err
read_applied(struct txn *tx, unsigned char raw[APPLIED_SIZE])
{
	struct tbl_value v = {.value = raw,
	    .size = APPLIED_SIZE,
	    .for_update = tx->kind != TXN_READ};
	enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(APPLIED_KEY), &v);

	if (e == ERR_OK && v.n != APPLIED_SIZE && v.n != OLD_APPLIED_SIZE)
		return ERR_CORRUPT;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_cluster_get_applied(struct txn *tx, struct log_point *applied)
{
	unsigned char raw[APPLIED_SIZE] = {0};
	enum err e = read_applied(tx, raw);

	*applied = (struct log_point){
	    be_get64(raw), be_get64(raw + 8), be_get64(raw + 24)};
	return e;
}

enum err
tbl_cluster_get_position(struct txn *tx, uint64_t *position)
{
	unsigned char raw[APPLIED_SIZE] = {0};
	enum err e = read_applied(tx, raw);

	*position = be_get64(raw + 16);
	return e;
}

enum err
tbl_cluster_put_applied(struct txn *tx, const struct log_point *applied)
{
	unsigned char raw[APPLIED_SIZE];
	struct counters counters;
	enum err e;

	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK)
		return e;
	be_put64(raw, applied->index);
	be_put64(raw + 8, applied->term);
	be_put64(raw + 16, counters.position);
	be_put64(raw + 24, applied->digest);
	return tbl_put(tx, TABLE_COUNTERS, slice_str(APPLIED_KEY),
	    slice(raw, sizeof(raw)));
}

enum err
tbl_cluster_get(struct txn *tx, struct buf *out)
{
	struct tbl_value v = {.size = CLUSTER_MAX};
	enum err e;

	buf_reset(out);
	if ((v.value = buf_room(out, v.size)) == NULL)
		return ERR_NO_MEMORY;
	e = tbl_get(tx, TABLE_COUNTERS, slice_str(CLUSTER_KEY), &v);
	if (e == ERR_OK)
		buf_end(out, out->p + v.n);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

enum err
tbl_cluster_put(struct txn *tx, struct slice cluster)
{
	assert(cluster.n <= CLUSTER_MAX);
	return tbl_put(tx, TABLE_COUNTERS, slice_str(CLUSTER_KEY), cluster);
}

static enum err
read_terms(struct txn *tx, struct terms *t)
{
	struct tbl_value v = {.value = t->raw, .size = sizeof(t->raw)};
	enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(TERMS_KEY), &v);

	t->n = e == ERR_OK ? v.n / TERM_SIZE : 0;
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static struct log_point
term_end(const unsigned char raw[TERM_SIZE])
{
	return (struct log_point){
	    be_get64(raw), be_get64(raw + 8), be_get64(raw + 16)};
}

enum err
tbl_cluster_end_term(struct txn *tx, struct log_point last)
{
	struct terms t;
	enum err e = read_terms(tx, &t);

	if (e != ERR_OK)
		return e;
	while (t.n > 0 && term_end(t.raw[t.n - 1]).term >= last.term)
		t.n--;
	if (t.n == MAX_TERMS)
		memmove(t.raw, t.raw + 1, --t.n * TERM_SIZE);
	be_put64(t.raw[t.n], last.index);
	be_put64(t.raw[t.n] + 8, last.term);
	be_put64(t.raw[t.n] + 16, last.digest);
	return tbl_put(tx, TABLE_COUNTERS, slice_str(TERMS_KEY),
	    slice(t.raw, (t.n + 1) * TERM_SIZE));
}

enum err
tbl_cluster_find_applied(struct txn *tx, struct log_point entry)
{
	struct log_point last;
	struct terms t;
	enum err e;

	if ((e = tbl_cluster_get_applied(tx, &last)) != ERR_OK ||
	    (e = read_terms(tx, &t)) != ERR_OK)
		return e;
	while (last.term > entry.term && t.n > 0)
		last = term_end(t.raw[--t.n]);
	return last.term == entry.term && last.index >= entry.index &&
		       !log_points_conflict(last, entry)
		   ? ERR_OK
		   : ERR_NO_EVENT;
}

enum err
tbl_cluster_count_rows(struct txn *tx, uint64_t *n)
{
	struct log_point applied;
	struct terms t;
	enum err e;

	if ((e = tbl_cluster_get_applied(tx, &applied)) == ERR_OK &&
	    (e = read_terms(tx, &t)) == ERR_OK)
		*n = (applied.index > 0 ? 2U : 0U) + (t.n > 0);
	return e;
}

enum err
tbl_cluster_delete(struct txn *tx, void *unused)
{
	enum err e;
	size_t i;

	(void)unused;
	for (i = 0; i < ARRAY_SIZE(keys); i++)
		if ((e = tbl_delete(tx, TABLE_COUNTERS, slice_str(keys[i]))) !=
			ERR_OK &&
		    e != ERR_NO_EVENT)
			return e;
	return ERR_OK;
}
