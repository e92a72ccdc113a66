#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "store/events/name.h"
#include "store/events/tag.h"
#include "store/write/appended_checkpoint.h"
#include "store/write/metadata.h"
#include "store/write/refusal.h"

/* Why an account is refused that has valid events: see expected_version.c. */
#define LOGIN_CONFLICT                                                       \
	"An account whose login differs from this one only in case already " \
	"exists: the two would have the same permissions."

static int
compare_ids(const void *a, const void *b)
{
	return guid_cmp(
	    *(const struct guid *const *)a, *(const struct guid *const *)b);
}

/*
 * Find an id that two events have.  It is borrowed from one of them; NULL:
 * there is none, or it does not matter.
 */
static const struct guid *
find_duplicates(const struct append *a)
{
	const struct guid **ids, *pair = NULL;
	size_t i;

	if (a->n < 2 || a->as_kurrentdb)
		return NULL;
	ids = xmalloc(a->n * sizeof(*ids));
	for (i = 0; i < a->n; i++)
		ids[i] = &a->events[i].id;
	qsort(ids, a->n, sizeof(*ids), compare_ids);
	for (i = 1; i < a->n && pair == NULL; i++)
		if (guid_cmp(ids[i - 1], ids[i]) == 0)
			pair = ids[i];
	free(ids);
	return pair;
}

bool
refusal_has_duplicates(const struct append *a)
{
	return find_duplicates(a) != NULL;
}

/* A byte as two accounts' names are compared: capitals make no difference. */
static int
folded(char c)
{
	return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : (unsigned char)c;
}

/* Like memcmp(), but for accounts whose rights would be the same. */
static int
compare_names(struct slice a, struct slice b)
{
	bool are_accounts = name_is_account(a) && name_is_account(b);
	size_t i, n = MIN(a.n, b.n);
	int d = are_accounts || n == 0 ? 0 : memcmp(a.p, b.p, n);

	for (i = 0; are_accounts && i < n && d == 0; i++)
		d = folded(a.p[i]) - folded(b.p[i]);
	return d != 0 ? d : (a.n > b.n) - (a.n < b.n);
}

static int
compare_streams(const void *a, const void *b)
{
	return compare_names((*(const struct append *const *)a)->stream,
	    (*(const struct append *const *)b)->stream);
}

const struct append *
refusal_find_same_stream(const struct append *first)
{
	const struct append **all, *a, *again = NULL;
	size_t i, n = 0;

	for (a = first; a != NULL; a = a->next)
		n++;
	all = xmalloc(n * sizeof(*all));
	for (a = first, n = 0; a != NULL; a = a->next)
		all[n++] = a;
	qsort(all, n, sizeof(*all), compare_streams);
	for (i = 1; i < n && again == NULL; i++)
		if (compare_streams(&all[i - 1], &all[i]) == 0)
			again = all[i];
	free(all);
	return again;
}

bool
refusal_is_certain(const struct append *a)
{
	if (a != NULL && a->next != NULL && refusal_find_same_stream(a) != NULL)
		return true;
	while (a != NULL && !refusal_has_duplicates(a))
		a = a->next;
	return a != NULL;
}

static void
explain_document(struct buf *out, const struct append *a)
{
	size_t i;

	for (i = 0; i < a->n; i++)
		if (!metadata_fits(a, i))
			break;
	if (i == a->n) {
		if (name_is_account(a->stream))
			buf_add_str(out, LOGIN_CONFLICT);
		else if (a->outcome == ERR_INVALID &&
			 appended_checkpoint_group(a).n > 0)
			buf_add_str(out, appended_checkpoint_explain(a));
		else if (a->outcome == ERR_INVALID &&
			 !name_is_system(a->stream))
			buf_printf(out,
			    "Event %" PRId64 " would get more than %d tags "
			    "by the tag rules in $settings: split the event, "
			    "or change the rules.",
			    a->first, TAG_MAX_TOTAL);
		return;
	}
	if (a->n > 1)
		buf_printf(out, "Event %zu, ", i);
	else
		buf_add_str(out, "In ");
	metadata_explain_unfit(out, a, i);
	buf_add_char(out, '.');
}

static void
explain_events(struct buf *out, const struct append *a)
{
	const struct guid *pair = find_duplicates(a);
	char text[GUID_TEXT_LEN + 1];

	if (pair == NULL) {
		explain_document(out, a);
		return;
	}
	guid_print(text, pair);
	buf_printf(out,
	    "Two events have the same id, %s: each event needs a unique id.",
	    text);
}

static void
explain_version(struct buf *out, const struct append *a)
{
	char text[GUID_TEXT_LEN + 1];

	if (a->known == 0 || a->known > a->n) {
		buf_printf(out,
		    "The stream's last event number is %" PRId64 ".",
		    a->current);
		return;
	}
	guid_print(text, &a->events[a->known - 1].id);
	buf_printf(out,
	    "The stream already has an event with this id, number %" PRId64
	    ". The id is %s; a new event needs a new id.",
	    a->first, text);
}

void
refusal_explain(struct buf *out, const struct append *a, enum err e)
{
	if (e == ERR_WRONG_VERSION)
		explain_version(out, a);
	else
		explain_events(out, a);
}

void
refusal_explain_list(struct buf *out, const struct append *a)
{
	const struct append *again = refusal_find_same_stream(a);

	if (again != NULL) {
		buf_add_str(out, "The request names a stream twice: ");
		buf_add_slice(out, again->stream);
		buf_add_str(out, ". Put all of its events in one item.");
		return;
	}
	while (a->next != NULL && a->outcome != ERR_INVALID &&
	       !refusal_has_duplicates(a))
		a = a->next;
	buf_add_str(out, "Stream ");
	buf_add_slice(out, a->stream);
	buf_add_str(out, ": ");
	explain_events(out, a);
}
