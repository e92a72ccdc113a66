#include "config.h"

#include <ctype.h>

#include "store/bdb/tables/streams.h"
#include "store/events/tag.h"
#include "store/read/search/name_prefixes.h"

#define MAX_LOOKUPS       2000
#define MAX_LOOKUPS_BELOW 128 /* a prefix that is not empty */

#define SEPARATORS     "-_:/.|+@# "
#define MIN_HEX_DIGITS 8 /* of an id */

struct skip_scan {
	struct txn *tx;
	struct buf
	    found; /* a list as in tag.h, and the queue of what is left */
	size_t lookups;
	char name[STREAM_MAX_META_NAME +
		  1]; /* the next lookup begins behind it */
	size_t n;
};

/* A tbl_streams_each_f.  ERR_TAKEN: there was a name. */
static enum err
take_name(void *arg, struct slice name, const struct stream_record *unused)
{
	struct skip_scan *s = arg;

	(void)unused;
	if (name.n >= sizeof(s->name))
		return ERR_CORRUPT;
	memcpy(s->name, name.p, s->n = name.n);
	s->name[s->n] = '\0';
	return ERR_TAKEN;
}

static enum err
seek_next(struct skip_scan *s)
{
	char after[sizeof(s->name)];

	s->lookups++;
	memcpy(after, s->name, s->n);
	return tbl_streams_each(
	    s->tx, &(struct tbl_streams_walk){
		       .after = {after, s->n}, .each = take_name, .arg = s});
}

/* Go behind all names that start with the first n bytes of this one. */
static void
skip_behind(struct skip_scan *s, size_t n)
{
	s->name[n] = '\xff';
	s->n = n + 1;
}

/*
 * Words such as "cart", "account" and "db1" sort among the ids.  So only those
 * are skipped that start with the same few characters.
 */
static void
skip_ids(struct skip_scan *s, size_t begin)
{
	const size_t max = begin == 0 ? strlen("acc") : begin + strlen("ca");
	size_t at = begin;

	while (at < max && !isdigit((unsigned char)s->name[at]))
		at++;
	if (!isdigit((unsigned char)s->name[at]))
		s->name[at] = s->name[at] >= 'a' ? 'f' : 'F';
	else if (begin > 0 || at != strlen("db"))
		s->name[at] = '9';
	skip_behind(s, at + 1);
}

static void
skip_word(struct skip_scan *s, size_t begin)
{
	const char *word = s->name + begin;
	const size_t n = strcspn(word, SEPARATORS),
		     letters = strcspn(word, "0123456789");
	const bool is_last = word[n] == '\0';

	if (*s->name == '$') {
		skip_behind(s, 1);
	} else if (strspn(word, "0123456789abcdefABCDEF") >= MIN_HEX_DIGITS) {
		skip_ids(s, begin);
	} else if (is_last && letters < n) { /* as in order-17 and order17 */
		tag_list_add(&s->found,
		    slice(s->name, letters > 0 && begin == 0 ? letters : 0));
		skip_ids(s, begin + letters);
	} else if (!is_last) {
		tag_list_add(&s->found, slice(s->name, begin + n + 1));
		skip_behind(s, begin + n + 1);
	}
}

static enum err
find_longer(struct skip_scan *s, struct slice prefix)
{
	size_t left = prefix.n > 0 ? MAX_LOOKUPS_BELOW : MAX_LOOKUPS;
	enum err e = ERR_OK;

	memcpy(s->name, prefix.p, s->n = prefix.n);
	while (left-- > 0 && s->lookups < MAX_LOOKUPS &&
	       (e = seek_next(s)) == ERR_TAKEN &&
	       slice_begins(slice(s->name, s->n), prefix))
		skip_word(s, prefix.n);
	return e == ERR_OK || e == ERR_TAKEN ? buf_error(&s->found) : e;
}

enum err
name_prefixes_each(struct txn *tx, name_prefix_f *each, void *arg)
{
	struct skip_scan s = {.tx = tx};
	struct slice rest, prefix = {"", 0};
	char copy[TAG_MAX_BYTES];
	size_t at = 0;
	enum err e;

	while ((e = each(arg, prefix)) == ERR_OK &&
	       (e = find_longer(&s, prefix)) == ERR_OK && at < s.found.n) {
		rest = slice_from(buf_slice(&s.found), at);
		tag_list_next(&rest, &prefix);
		at = s.found.n - rest.n;
		prefix.p = memcpy(copy, prefix.p, prefix.n);
	}
	buf_fini(&s.found);
	return e;
}
