#include "config.h"

#include <stdio.h>
#include <string.h>

#include "migrate/context.h"
#include "migrate/groups/group.h"
#include "migrate/numbering/index_wait.h"
#include "store/events/index_name.h"
#include "store/groups/checkpoint.h"
#include "store/groups/group.h"
#include "store/write/rows.h"

#define INDEX_MS 300000 /* to wait for an index that is being built */

bool
migrate_group_name(
    struct migrate_group *g, const char *stream, const char *name)
{
	char quoted[2][LOG_QUOTE_SIZE];
	const char *unused;

	g->stream = stream;
	g->name = name;
	g->is_on_all = strcmp(stream, "$all") == 0;
	snprintf(g->title, sizeof(g->title), "group %s of %s",
	    log_quote(quoted[0], slice_str(name)),
	    log_quote(quoted[1], slice_str(stream)));
	return name_check(slice_str(stream), &unused) &&
	       name_check(slice_str(name), &unused) &&
	       group_key_make(
		   &g->wanted.key, slice_str(stream), slice_str(name));
}

static bool
are_equal(const struct group_settings *a, const struct group_settings *b)
{
	return memcmp(a->numbers, b->numbers, sizeof(a->numbers)) == 0 &&
	       a->strategy == b->strategy &&
	       slice_eq(group_settings_filter(a), group_settings_filter(b));
}

static enum err
read_group(struct txn *tx, void *arg)
{
	struct migrate_group *g = arg;
	struct open_group h = {.tx = tx, .key = g->wanted.key};
	enum err e = tbl_groups_get(tx, &h.key, &h.rec);

	g->exists = e == ERR_OK;
	g->is_in_use = g->exists && !h.rec.is_replaceable;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	g->has_same_settings = are_equal(&h.rec.settings, &g->wanted.settings);
	return checkpoint_find(&h, &g->place);
}

enum err
migrate_group_look_up(struct migrate_group *g)
{
	return transaction_read(g->context->store, read_group, g);
}

static bool
await_index(const struct migrate_group *g)
{
	struct index_name index;

	return index_name_parse(slice_str(g->stream), &index) &&
	       index_wait(g->context->store, &index, INDEX_MS) == ERR_OK;
}

enum err
migrate_group_read(
    const struct migrate_group *g, transaction_f *body, void *arg)
{
	enum err e = transaction_read(g->context->store, body, arg);

	if (e == ERR_BEHIND && await_index(g))
		e = transaction_read(g->context->store, body, arg);
	return e;
}

struct locked {
	transaction_f *body;
	void *arg;
};

static enum err
run_locked(struct txn *tx, void *arg)
{
	const struct locked *l = arg;
	struct rows rows = {.indexing = NULL};
	enum err e = rows_begin(&rows, tx);

	return e == ERR_OK ? l->body(tx, l->arg) : e;
}

enum err
migrate_group_write(
    const struct migrate_group *g, transaction_f *body, void *arg)
{
	struct locked l = {body, arg};
	enum err e = transaction_write(g->context->store, run_locked, &l);

	if (e == ERR_BEHIND && await_index(g))
		e = transaction_write(g->context->store, run_locked, &l);
	return e;
}
