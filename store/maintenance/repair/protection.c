/* The step of rebuild.h that closes what has lost its access list. */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/clock.h"
#include "lib/json/string.h"
#include "store/access/defaults.h"
#include "store/access/policies.h"
#include "store/accounts/account.h"
#include "store/bdb/tables/events.h"
#include "store/events/page.h"
#include "store/maintenance/export/stand_ins.h"
#include "store/maintenance/repair/rebuild.h"
#include "store/maintenance/rewind/derived.h"

#define LOGINS_STREAM "$users"
#define ADMIN_STREAM  NAME_OF_ACCOUNTS ACCOUNT_ADMIN

/* Not an append, which would bring a deleted stream back. */
static enum err
add_own_event(struct rebuild *rb, struct target *t, struct event ev)
{
	struct new_event ne = {0};
	const struct rows_event re = {.event = &ne,
	    .number = t->record.last + 1,
	    .created = clock_now_ticks(),
	    .is_apart = true};
	enum err e;

	guid_random(&ev.id);
	if ((e = new_event_init(&ne, &ev)) == ERR_OK &&
	    (e = rows_add(&rb->rows, t, &re)) == ERR_OK)
		e = rows_save(&rb->rows, t);
	new_event_fini(&ne);
	return e;
}

static enum err
write_metadata(struct rebuild *rb, struct target *meta, struct target *base)
{
	struct buf document = {0};
	enum err e;

	stand_ins_print_settings(&document, &base->record.settings);
	if ((e = buf_error(&document)) == ERR_OK)
		e = add_own_event(rb, meta,
		    (struct event){.type = slice_str("$metadata"),
			.flags = EVENT_DATA_IS_JSON,
			.data = buf_slice(&document)});
	buf_fini(&document);
	return e == ERR_OK ? rows_save(&rb->rows, base) : e;
}

/* A stream's old record has a copy of its settings.  ERR_NO_STREAM: it is lost.
 */
static enum err
find_old_settings(
    struct rebuild *rb, const struct target *meta, struct stream_record *old)
{
	const enum err e = repair_source_stream(rb->sources, meta->name, old);

	if (e != ERR_OK || old->last != meta->record.last)
		return e == ERR_OK ? ERR_NO_STREAM : e;
	return repair_source_stream(rb->sources, name_base(meta->name), old);
}

/* Limits that may have been lifted are not kept: a scavenge would act on them.
 */
static enum err
replace_metadata(struct rebuild *rb, struct target *meta)
{
	static const char admins_only[] =
	    "{\"$r\":\"$admins\",\"$w\":\"$admins\",\"$d\":\"$admins\","
	    "\"$mr\":\"$admins\",\"$mw\":\"$admins\"}";
	const struct repair_report *report = &rb->repair->report;
	const struct slice name = name_base(meta->name);
	struct stream_record old;
	struct target base;
	enum err e = target_load(rb->rows.tx, &base, name);

	if (e != ERR_OK || base.record.is_deleted || name_is_meta(name))
		return e;
	if ((e = find_old_settings(rb, meta, &old)) == ERR_OK) {
		base.record.settings = old.settings;
		repair_report_add(report->notes,
		    "The metadata of %.*s was written again, with its access "
		    "list and its limits, but without your own members.",
		    (int)name.n, name.p);
	} else if (e == ERR_NO_STREAM) {
		base.record.settings =
		    (struct settings){.acl = slice_str(admins_only)};
		repair_report_add(report->losses,
		    "Lost: the metadata of %.*s. Only $admins can use the "
		    "stream until you write it again, and see all that it has, "
		    "even if it was deleted.",
		    (int)name.n, name.p);
	} else {
		return e;
	}
	return write_metadata(rb, meta, &base);
}

static enum err
close_headless(struct rebuild *rb, struct target *t)
{
	struct json_t *losses = rb->repair->report.losses;
	const int n = (int)t->name.n;
	enum err e;

	if (name_is_meta(t->name))
		return replace_metadata(rb, t);
	if (slice_is(t->name, DEFAULTS_STREAM) || policies_are_in(t->name))
		repair_report_add(losses,
		    "Until you write %.*s again, only $admins have the rights "
		    "that it decides.%s",
		    n, t->name.p,
		    policies_are_in(t->name)
			? ""
			: " Its retention does not apply either, so events "
			  "that it hid are served again.");
	else if (name_is_account(t->name))
		repair_report_add(losses,
		    "Lost: the account in %.*s. Nobody can sign in with it "
		    "until you run `rillctl user %s`.",
		    n, t->name.p,
		    slice_is(t->name, ADMIN_STREAM) ? "passwd " ACCOUNT_ADMIN
						    : "add");
	if (!slice_starts(t->name, NAME_OF_STATES))
		return ERR_OK;
	if ((e = rewind_projection(&rb->rows, t->name)) == ERR_OK)
		repair_report_add(losses,
		    "The projection that keeps a state in %.*s starts over.", n,
		    t->name.p);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

static int
compare_stream_ids(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* A rebuild_step_f.  The list may have a stream twice. */
static enum err
close_next_stream(struct rebuild *rb, void *index)
{
	const uint64_t *ids = (const void *)rb->headless.p;
	struct named_target t;
	size_t *i = index;
	enum err e = ERR_OK;

	if ((rb->is_done = *i == rb->headless.n / sizeof(*ids)))
		return ERR_OK;
	if ((*i == 0 || ids[*i] != ids[*i - 1]) &&
	    (e = rebuild_load(rb, ids[*i], &t)) == ERR_OK)
		e = close_headless(rb, &t.target);
	*i += e == ERR_OK;
	return e;
}

/* A rebuild_step_f.  Without its stream, admin would get the default password.
 */
static enum err
close_admin_if_lost(struct rebuild *rb, void *unused)
{
	struct event ev = {.flags = EVENT_LOST};
	struct target t;
	enum err e = target_load(rb->rows.tx, &t, slice_str(ADMIN_STREAM));

	(void)unused;
	rb->is_done = true;
	if (e != ERR_OK || t.record.last >= 0 || t.record.is_deleted)
		return e;
	stand_ins_describe(t.name, &ev);
	e = add_own_event(rb, &t, ev);
	return e == ERR_OK ? close_headless(rb, &t) : e;
}

/* Logins, each with a line end before and after it. */
struct logins {
	struct buf listed, unlisted;
	int64_t number; /* of the next event of the list */
	size_t at;      /* in unlisted */
};

/* A tbl_streams_each_f. */
static enum err
note_if_unlisted(void *arg, struct slice name, const struct stream_record *r)
{
	struct logins *l = arg;
	const size_t before = l->unlisted.n;

	if (!slice_starts(name, NAME_OF_ACCOUNTS))
		return ERR_NO_STREAM;
	if (r->is_deleted || r->first > r->last ||
	    settings_soft_deleted(&r->settings))
		return ERR_OK;
	buf_add_slice(&l->unlisted, slice_from(name, strlen(NAME_OF_ACCOUNTS)));
	buf_add_char(&l->unlisted, '\n');
	if (!buf_failed(&l->unlisted) &&
	    memmem(l->listed.p, l->listed.n, l->unlisted.p + before - 1,
		l->unlisted.n - before + 1) != NULL)
		l->unlisted.n = before;
	return buf_error(&l->unlisted);
}

/* A rebuild_step_f. */
static enum err
read_next_login(struct rebuild *rb, void *arg)
{
	struct logins *l = arg;
	struct stream_record r;
	struct event ev;
	enum err e = tbl_streams_get(rb->rows.tx, slice_str(LOGINS_STREAM), &r);

	if (e == ERR_OK &&
	    (e = rebuild_read_from(rb, &r, l->number, &ev)) == ERR_OK) {
		l->number = ev.number + 1;
		buf_add_slice(&l->listed, ev.data);
		buf_add_char(&l->listed, '\n');
		return buf_error(&l->listed);
	}
	if (!(rb->is_done = e == ERR_NO_STREAM || e == ERR_NO_EVENT))
		return e;
	e = tbl_streams_each(rb->rows.tx,
	    &(struct tbl_streams_walk){.after = slice_str(NAME_OF_ACCOUNTS),
		.each = note_if_unlisted,
		.arg = l});
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

/* A rebuild_step_f. */
static enum err
list_next_login(struct rebuild *rb, void *arg)
{
	struct logins *l = arg;
	struct slice rest = slice_from(buf_slice(&l->unlisted), l->at);
	struct event ev = {.type = slice_str("$User")};
	struct target t;
	enum err e;

	if ((rb->is_done = rest.n == 0))
		return ERR_OK;
	ev.data = slice_take(&rest, '\n');
	if ((e = target_load(rb->rows.tx, &t, slice_str(LOGINS_STREAM))) ==
		ERR_OK &&
	    (t.record.is_deleted || (e = add_own_event(rb, &t, ev)) == ERR_OK))
		l->at += ev.data.n + 1;
	return e;
}

/* An account works without its entry in the list, where nobody would see it. */
static enum err
list_all_accounts(struct rebuild *rb)
{
	struct logins l = {.at = 1};
	enum err e;

	buf_add_char(&l.listed, '\n');
	buf_add_char(&l.unlisted, '\n');
	if ((e = buf_error(&l.listed)) == ERR_OK &&
	    (e = buf_error(&l.unlisted)) == ERR_OK &&
	    (e = rebuild_write(rb, read_next_login, &l)) == ERR_OK)
		e = rebuild_write(rb, list_next_login, &l);
	buf_fini(&l.listed);
	buf_fini(&l.unlisted);
	return e;
}

enum err
protection_close_streams(struct rebuild *rb)
{
	size_t i = 0;
	enum err e;

	if (rb->headless.n > 0)
		qsort(rb->headless.p, rb->headless.n / sizeof(uint64_t),
		    sizeof(uint64_t), compare_stream_ids);
	e = rebuild_write(rb, close_next_stream, &i);
	if (e == ERR_OK && !rb->has_all_numbers)
		e = rebuild_write(rb, close_admin_if_lost, NULL);
	return e == ERR_OK && (rb->stand_ins > 0 || !rb->has_all_numbers)
		   ? list_all_accounts(rb)
		   : e;
}
