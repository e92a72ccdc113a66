#include "config.h"

#include <stdarg.h>
#include <stdio.h>

#include "lib/json/string.h"
#include "lib/terminal/text.h"
#include "migrate/history/history.h"
#include "migrate/migration.h"
#include "migrate/options.h"
#include "store/access/defaults.h"
#include "store/process/transaction.h"
#include "store/settings/retention.h"

struct lookup
history_lookup(const struct migration *m)
{
	return (struct lookup){.http = m->context.http,
	    .is_rill = m->context.is_rill,
	    .waits = m->options->follow};
}

enum err
history_refuse(struct migration *m, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(m->divergence, sizeof(m->divergence), fmt, ap);
	va_end(ap);
	ctl_progress_end(&m->progress);
	ctl_text_fail(0, "%s", m->divergence);
	return ERR_INVALID;
}

enum err
history_read_store(const struct migration *m,
    enum err (*body)(struct txn *, void *), void *arg)
{
	const enum err e = transaction_read(m->context.store, body, arg);

	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}

struct retention *
history_retention(const struct event *ev)
{
	struct retention *r = NULL;
	struct json_fault fault;
	struct json_value v;

	if (json_parse(&v, ev->data, NULL) &&
	    retention_check(v = json_member(v, RETENTION_MEMBER), &fault))
		retention_read(v, &r);
	return r;
}

static enum err
add_retention(
    const struct lookup *l, struct slice stream, struct source_limits *limits)
{
	struct event_page page;
	struct retention *r;
	const enum err e = lookup_newest(l, slice_str(DEFAULTS_STREAM), &page);

	if (page.n > 0) {
		limits->defaults = page.events[0].line.event.number;
		if ((r = history_retention(&page.events[0].line.event)) != NULL)
			retention_apply(
			    r, name_category(stream), &limits->settings);
		retention_free(r);
	}
	event_page_fini(&page);
	return e == ERR_DELETED ? ERR_OK : e;
}

enum err
history_find_limits(const struct migration *m, struct slice stream,
    struct source_limits *limits)
{
	const struct lookup l = history_lookup(m);
	char meta[STREAM_MAX_META_NAME];
	struct json_fault fault;
	struct event_page page;
	enum err e = lookup_newest(&l, name_meta(meta, stream), &page);
	bool is_known = e == ERR_OK;

	*limits = (struct source_limits){
	    .metadata = EVENT_NUMBER_NONE, .defaults = EVENT_NUMBER_NONE};
	if (page.n > 0) {
		limits->metadata = page.events[0].line.event.number;
		is_known = !page.events[0].lacks_data &&
			   settings_read_leniently(&limits->settings,
			       &page.events[0].line.event, &fault);
	}
	limits->settings.acl = slice("", 0);
	if (!is_known)
		limits->settings.truncate_before = SETTINGS_SOFT_DELETED;
	event_page_fini(&page);
	if (e == ERR_OK && l.is_rill && !name_is_system(stream))
		e = add_retention(&l, stream, limits);
	return e == ERR_DELETED ? ERR_OK : e;
}
