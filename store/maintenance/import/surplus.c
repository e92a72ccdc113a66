#include "config.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "lib/json/string.h"
#include "store/access/defaults.h"
#include "store/bdb/tables/events.h"
#include "store/events/name.h"
#include "store/maintenance/export/stand_ins.h"
#include "store/maintenance/import/surplus.h"
#include "store/process/transaction.h"
#include "store/write/rows.h"

struct probe {
	struct slice stream;
	int64_t number;
	struct page *page;
	bool is_shown;
};

/* The ids of the last byte that are not in use yet count as seen. */
static enum err
make_bitmap(struct buf *bits, uint64_t ids)
{
	const size_t n = (size_t)(ids / CHAR_BIT) + 1;

	if (!buf_reserve(bits, n))
		return ERR_NO_MEMORY;
	memset(bits->p, 0, bits->n = n);
	bits->p[n - 1] = (char)(UCHAR_MAX << ids % CHAR_BIT);
	return ERR_OK;
}

enum err
surplus_note(struct surplus *s, const struct rows *rs, const struct target *t,
    int64_t number)
{
	const struct stream_record *r = &t->record;
	unsigned char *bits;

	if (s->has_line.n == 0 &&
	    make_bitmap(&s->has_line, rs->next.stream_id) != ERR_OK)
		return ERR_NO_MEMORY;
	bits = (unsigned char *)s->has_line.p;
	if (r->id / CHAR_BIT >= s->has_line.n || isset(bits, r->id))
		return ERR_OK;
	bits[r->id / CHAR_BIT] |= (unsigned char)(1u << r->id % CHAR_BIT);
	if (r->first > r->last || number <= r->first || name_is_system(t->name))
		return ERR_OK;
	buf_printf(&s->candidates, "%" PRId64 " ", MIN(number - 1, r->last));
	buf_add_slice(&s->candidates, t->name);
	buf_add_char(&s->candidates, '\n');
	return buf_error(&s->candidates);
}

static enum err
probe_event(struct txn *tx, void *arg)
{
	struct probe *p = arg;
	struct event ev = {.number = p->number};
	struct settings_limits limits;
	struct stream_record r;
	enum err e;

	p->is_shown = false;
	page_reset(p->page);
	if ((e = tbl_streams_get(tx, p->stream, &r)) != ERR_OK ||
	    r.is_deleted ||
	    (e = defaults_add_retention(tx, p->stream, &r.settings)) != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	limits = settings_limits(&r.settings, r.last, clock_now_ticks());
	if (p->number < MAX(limits.first, r.first))
		return ERR_OK;
	e = tbl_events_get(tx, p->page, r.id, &ev);
	p->is_shown = e == ERR_OK && ev.created >= limits.oldest;
	return e == ERR_NO_EVENT || stand_ins_are_needed(e) ? ERR_OK : e;
}

enum err
surplus_count(struct surplus *s, struct store *st)
{
	struct slice rest = buf_slice(&s->candidates);
	struct probe p = {.page = page_new()};
	enum err e = ERR_OK;

	while (e == ERR_OK && rest.n > 0) {
		p.stream = slice_take(&rest, '\n');
		json_int(slice_take(&p.stream, ' '), &p.number);
		e = transaction_read(st, probe_event, &p);
		if (e == ERR_OK && p.is_shown && s->streams++ == 0)
			s->first = p.stream;
	}
	page_free(&p.page);
	return e;
}

void
surplus_fini(struct surplus *s)
{
	buf_fini(&s->has_line);
	buf_fini(&s->candidates);
}
