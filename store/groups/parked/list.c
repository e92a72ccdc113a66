#include "config.h"

#include <sys/param.h>

#include "store/bdb/tables/groups.h"
#include "store/events/page.h"
#include "store/groups/parked/list.h"
#include "store/groups/parked/parked.h"
#include "store/groups/parked/removed.h"
#include "store/read/source.h"

/* One at a time, since the events that they lead to may be large. */
static enum err
visit(
    struct txn *tx, struct parked_list *list, struct source *s, struct page *pg)
{
	size_t found = 0, missing = 0;
	struct removed removed;
	int64_t number;
	enum err e;

	if ((e = source_begin(tx, s, 0, &number)) != ERR_OK ||
	    (e = parked_load_removed(tx, &s->stream, &removed)) != ERR_OK)
		return e;
	number = removed_skip(&removed, MAX(number, list->from));
	while (number <= s->stream.last && found < list->n &&
	       missing < SOURCE_MAX_HIDDEN) {
		page_reset(pg);
		e = source_event(tx, s, number, pg);
		if (e != ERR_OK && e != ERR_NO_EVENT)
			return e;
		if (e == ERR_OK)
			list->each(list->arg, page_entry(pg, 0));
		found += e == ERR_OK;
		missing += e != ERR_OK;
		number = removed_skip(&removed, number + 1);
	}
	list->next = number <= s->stream.last ? number : -1;
	return ERR_OK;
}

enum err
parked_list_read(struct txn *tx, void *arg)
{
	struct parked_list *list = arg;
	struct source s = {.who = list->who, .follows_links = true};
	char name[STREAM_MAX_NAME];
	struct group_key k;
	struct group_record group;
	struct page *pg;
	enum err opened, e;

	list->begin(list->arg);
	list->next = -1;
	if (!group_key_make(&k, list->stream, list->name))
		return ERR_NO_EVENT;
	s.name = parked_stream(name, &k);
	opened = source_open(tx, &s);
	if (opened != ERR_OK && opened != ERR_NO_STREAM &&
	    opened != ERR_DELETED)
		return opened;
	e = tbl_groups_get(tx, &k, &group);
	if (e != ERR_OK || opened != ERR_OK)
		return e == ERR_TAKEN ? ERR_NO_EVENT : e;
	pg = page_new();
	e = visit(tx, list, &s, pg);
	page_free(&pg);
	return e;
}
