#include "config.h"

#include "lib/be.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/tables/time_runs.h"

#define KEY slice("\0\175", 2)

#define AT_MIN   8
#define AT_MAX   16
#define AT_SKEW  24
#define RUN_SIZE 32
#define END_SIZE 8
#define ROW_MAX  (TIME_RUNS_MAX * RUN_SIZE + END_SIZE)

static bool
decode_run(struct time_run *run, const unsigned char *p)
{
	*run = (struct time_run){.position = be_get64(p),
	    .min = (int64_t)be_get64(p + AT_MIN),
	    .max = (int64_t)be_get64(p + AT_MAX),
	    .skew = (int64_t)be_get64(p + AT_SKEW)};
	return run->min >= 0 && run->min <= run->max &&
	       run->max <= TIME_RUNS_MAX_TICKS && run->skew >= 0 &&
	       run->skew <= run->max - run->min;
}

enum err
tbl_time_runs_get(struct txn *tx, struct time_runs *t)
{
	unsigned char raw[ROW_MAX];
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_INDEXES, KEY, &v);
	size_t i;

	t->n = 0;
	t->end = 0;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (v.n % RUN_SIZE != END_SIZE)
		return ERR_CORRUPT;
	for (i = 0; i < v.n / RUN_SIZE; i++)
		if (!decode_run(&t->runs[i], raw + i * RUN_SIZE))
			return ERR_CORRUPT;
	t->n = i;
	t->end = be_get64(raw + i * RUN_SIZE);
	return ERR_OK;
}

enum err
tbl_time_runs_put(struct txn *tx, const struct time_runs *t)
{
	unsigned char raw[ROW_MAX], *p = raw;
	const struct time_run *run;

	for (run = t->runs; run < t->runs + t->n; run++, p += RUN_SIZE) {
		be_put64(p, run->position);
		be_put64(p + AT_MIN, (uint64_t)run->min);
		be_put64(p + AT_MAX, (uint64_t)run->max);
		be_put64(p + AT_SKEW, (uint64_t)run->skew);
	}
	be_put64(p, t->end);
	return tbl_put(
	    tx, TABLE_INDEXES, KEY, slice(raw, t->n * RUN_SIZE + END_SIZE));
}
