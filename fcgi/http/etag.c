#include "config.h"

#include "fcgi/http/etag.h"
#include "fcgi/server/header.h"
#include "lib/buf.h"

int32_t
etag_hash(const char *name)
{
	uint32_t h1 = 5381, h2 = 5381;

	for (; *name != '\0'; name += 2) {
		h1 = ((h1 << 5) + h1) ^ (unsigned char)name[0];
		if (name[1] == '\0')
			break;
		h2 = ((h2 << 5) + h2) ^ (unsigned char)name[1];
	}
	return (int32_t)(h1 + h2 * 1566083941u);
}

void
etag_print(struct buf *b, const struct etag *tag, struct media_choice choice,
    bool quoted)
{
	uint32_t hash = (uint32_t)etag_hash(media_name(choice)) ^ tag->view;

	if (quoted)
		buf_add_char(b, '"');
	buf_add_int(b, tag->position);
	buf_add_char(b, ';');
	buf_add_int(b, (int32_t)hash);
	if (quoted)
		buf_add_char(b, '"');
}

/*
 * Made of the last steps of MurmurHash3, by which each bit of the value changes
 * the whole result.
 */
void
etag_mix(struct etag *tag, int64_t value)
{
	uint64_t sum = (uint64_t)value +
		       (tag->view + UINT64_C(1)) * UINT64_C(0x9e3779b97f4a7c15);

	sum = (sum ^ sum >> 33) * UINT64_C(0xff51afd7ed558ccd);
	sum = (sum ^ sum >> 33) * UINT64_C(0xc4ceb9fe1a85ec53);
	tag->view = (uint32_t)(sum >> 32);
}

/* Up to and without the next of these characters. */
static struct slice
take_until(struct slice *rest, const char *ends)
{
	struct slice taken = slice(rest->p, 0);

	while (taken.n < rest->n && strchr(ends, rest->p[taken.n]) == NULL)
		taken.n++;
	*rest = slice_from(*rest, taken.n);
	return taken;
}

bool
etag_next(struct slice *list, struct etag_item *item)
{
	while (list->n > 0 && strchr(", \t", list->p[0]) != NULL)
		*list = slice_from(*list, 1);
	item->is_weak = slice_starts(*list, "W/");
	if (item->is_weak)
		*list = slice_from(*list, 2);
	if (!slice_starts(*list, "\"")) {
		item->text = header_trim(take_until(list, ",\""));
		return item->text.n > 0;
	}
	*list = slice_from(*list, 1);
	item->text = take_until(list, "\"");
	if (list->n == 0)
		return false;
	*list = slice_from(*list, 1);
	return true;
}

/* Whether text is the tag, perhaps with a dash and letters behind it. */
static bool
is_tag(struct slice text, struct slice tag)
{
	size_t i;

	if (text.n < tag.n || memcmp(text.p, tag.p, tag.n) != 0)
		return false;
	text = slice_from(text, tag.n);
	for (i = 1; i < text.n; i++)
		if (text.p[i] < 'a' || text.p[i] > 'z')
			return false;
	return text.n == 0 || text.p[0] == '-';
}

bool
etag_is_in(struct slice list, struct slice tag, enum etag_comparison how)
{
	struct etag_item item;

	if (slice_is(header_trim(list), "*"))
		return true;
	if (tag.n <= 2)
		return false;
	tag = slice(tag.p + 1, tag.n - 2);
	while (etag_next(&list, &item))
		if (is_tag(item.text, tag) &&
		    !(how == ETAG_STRONG && item.is_weak))
			return true;
	return false;
}
