#include "config.h"

#include <stdbool.h>
#include <stdio.h>

#include "lib/logging/log.h"
#include "store/access/case_sensitivity.h"
#include "store/access/login_conflict.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"

#define PREFIX (sizeof(NAME_OF_ACCOUNTS) - 1)

/*
 * A search for streams whose names differ from an account's in capitals alone.
 * A login of n letters has 2^n such names, and few of them are streams.  So the
 * search goes through the table in its order: it finds the next stream that
 * exists, then the first such name that is not before it, and so on.
 */
struct search {
	struct slice own;
	char name[NAME_MAX_ACCOUNT]; /* the name that the search has come to, as
					long as own */
	char next[STREAM_MAX_META_NAME];
	size_t next_n; /* of next, the first stream after name; 0: none */
};

/*
 * The ith character of the name as a capital or a small letter.  Small letters
 * come later in the order of the table.
 */
static unsigned char
letter(const struct search *s, size_t i, bool is_lower)
{
	unsigned char c = (unsigned char)s->own.p[i];

	if (i >= PREFIX && is_lower && c >= 'A' && c <= 'Z')
		return (unsigned char)(c - 'A' + 'a');
	if (i >= PREFIX && !is_lower && c >= 'a' && c <= 'z')
		return (unsigned char)(c - 'a' + 'A');
	return c;
}

/*
 * Set s->name to the first such name that is not before next.  Up to position i
 * the two are the same already.  False: there is none.
 */
static bool
find_from(struct search *s, size_t i)
{
	unsigned char upper, lower, bound;

	if (i == s->own.n || i >= s->next_n) {
		for (; i < s->own.n; i++)
			s->name[i] = (char)letter(s, i, false);
		return i >= s->next_n;
	}
	upper = letter(s, i, false);
	lower = letter(s, i, true);
	bound = (unsigned char)s->next[i];
	s->name[i] = (char)bound;
	if ((bound == upper || bound == lower) && find_from(s, i + 1))
		return true;
	if (bound >= lower)
		return false;
	s->name[i] = (char)(bound < upper ? upper : lower);
	s->next_n = i; /* from here on every character will do */
	return find_from(s, i + 1);
}

static enum err
copy_next(void *arg, struct slice name, const struct stream_record *record)
{
	struct search *s = arg;

	(void)record;
	memcpy(s->next, name.p, name.n);
	s->next_n = name.n;
	return ERR_TAKEN; /* ends the walk */
}

static enum err
visit_name(struct txn *tx, struct slice name, login_visit_f *visit, void *arg)
{
	struct stream_record record;
	const enum err e = tbl_streams_get(tx, name, &record);

	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_OK : e;
	return visit(tx, arg, name, &record);
}

static enum err
scan_names(struct txn *tx, struct search *s)
{
	struct tbl_streams_walk walk = {
	    .after = slice(s->name, s->own.n), .each = copy_next, .arg = s};
	enum err e;

	s->next_n = 0;
	e = tbl_streams_each(tx, &walk);
	return e == ERR_TAKEN ? ERR_OK : e;
}

enum err
login_conflict_each(
    struct txn *tx, struct slice stream, login_visit_f *visit, void *arg)
{
	struct search s = {.own = stream};
	bool is_sensitive;
	enum err e;

	if (stream.n > NAME_MAX_ACCOUNT)
		return ERR_OK; /* too long for an account */
	if ((e = case_sensitivity_get(tx, &is_sensitive)) != ERR_OK)
		return e;
	if (is_sensitive)
		return visit_name(tx, stream, visit, arg);
	while (find_from(&s, 0)) {
		e = visit_name(tx, slice(s.name, stream.n), visit, arg);
		if (e == ERR_OK)
			e = scan_names(tx, &s);
		if (e != ERR_OK || s.next_n == 0)
			return e;
	}
	return ERR_OK;
}

struct new_account {
	struct slice stream;
	char *why;
};

/* A login_visit_f.  ERR_TAKEN: it is another account, with readable events. */
static enum err
refuse_other(struct txn *tx, void *arg, struct slice stream,
    const struct stream_record *record)
{
	const struct new_account *a = arg;
	char login[LOG_QUOTE_SIZE];

	(void)tx;
	if (slice_eq(stream, a->stream) || record->last < 0 ||
	    record->is_deleted || settings_soft_deleted(&record->settings))
		return ERR_OK;
	snprintf(a->why, LOGIN_CONFLICT_WHY_SIZE,
	    "The account %s already exists: logins that differ only in case "
	    "would have the same permissions.",
	    log_quote(login, slice_from(stream, PREFIX)));
	return ERR_TAKEN;
}

enum err
login_conflict_check(
    struct txn *tx, struct slice stream, char why[LOGIN_CONFLICT_WHY_SIZE])
{
	return login_conflict_each(
	    tx, stream, refuse_other, &(struct new_account){stream, why});
}
