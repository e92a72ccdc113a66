#include "config.h"

#include "fcgi/http/etag.h"
#include "fcgi/http/filtering.h"
#include "fcgi/server/request.h"
#include "fcgi/server/uri.h"
#include "store/base/clock.h"
#include "store/events/filter.h"

#define LONGEST_TIME 64

static bool
read_list(struct request *r, const char *name, struct filter_list *list)
{
	struct slice text = slice("", 0);

	uri_query_list(&r->uri, name, &text);
	if (filter_list_set(list, text))
		return true;
	return fail_because(r, ERR_INVALID,
	    "type and stream must be comma-separated lists of names, at most "
	    "2000 bytes in total; order-* matches every name with that "
	    "prefix.");
}

/*
 * A zone that was typed as +01:00 comes with a blank: no time has one so near
 * its end.
 */
static struct slice
repair_zone(char *room, struct slice text)
{
	size_t zone = strlen("+00:00");

	if (text.n <= zone || text.n > LONGEST_TIME ||
	    text.p[text.n - zone] != ' ')
		return text;
	memcpy(room, text.p, text.n);
	room[text.n - zone] = '+';
	return slice(room, text.n);
}

static bool
read_since(struct request *r, int64_t *since)
{
	struct slice text = request_query(r, "since");
	char room[LONGEST_TIME];

	*since = 0;
	if (text.n == 0 || filter_since_parse(since, repair_zone(room, text)))
		return true;
	return fail_because(r, ERR_INVALID,
	    "since must be a time with a time zone, such as "
	    "2026-01-31T08:00:00Z.");
}

bool
filtering_read(struct request *r, struct filter *f)
{
	f->type_pattern = f->stream_pattern = NULL;
	f->with_system = false;
	return read_list(r, "type", &f->types) &&
	       read_list(r, "stream", &f->streams) && read_since(r, &f->since);
}

static char
print_list(
    struct buf *b, const char *name, const struct filter_list *l, char mark)
{
	struct slice rest = filter_list_text(l);
	struct filter_name wanted;
	char between = '=';

	if (l->n == 0)
		return mark;
	buf_add_char(b, mark);
	buf_add_str(b, name);
	if (l->whole > 0) {
		buf_add_char(b, between);
		uri_escape(b, slice_from(rest, l->whole));
		return '&';
	}
	while (filter_next(&rest, &wanted)) {
		buf_add_char(b, between);
		uri_escape(b, wanted.text);
		if (wanted.is_prefix)
			buf_add_char(b, '*');
		between = ',';
	}
	return '&';
}

void
filtering_print(struct buf *b, const struct filter *f, char mark)
{
	char since[CLOCK_TEXT_SIZE];

	mark = print_list(b, "type", &f->types, mark);
	mark = print_list(b, "stream", &f->streams, mark);
	if (f->since == 0)
		return;
	clock_print(since, f->since);
	buf_add_char(b, mark);
	buf_add_str(b, "since=");
	buf_add_str(b, since);
}

static void
mix_list(struct etag *tag, const struct filter_list *l)
{
	size_t i;

	etag_mix(tag, (int64_t)l->n);
	for (i = 0; i < l->n; i++)
		etag_mix(tag, l->text[i]);
}

void
filtering_mix(struct etag *tag, const struct filter *f)
{
	if (filter_chooses(f)) {
		mix_list(tag, &f->types);
		mix_list(tag, &f->streams);
	}
	if (f->since != 0)
		etag_mix(tag, f->since);
}
