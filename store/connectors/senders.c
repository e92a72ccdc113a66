#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/json/object.h"
#include "store/connectors/connector.h"
#include "store/connectors/filter.h"
#include "store/connectors/senders.h"
#include "store/connectors/settings.h"
#include "store/events/page.h"

struct sent_range {
	struct sent_range *next;
	char id[CONNECTOR_MAX_ID + 1];
	struct connector_filter filter;
	int64_t from, end;
};

/* A moved one, or one that is held, may have gone on at another server. */
static int64_t
end_of(const struct connector *c)
{
	if (connector_state_of(c) != CONNECTOR_STOPPED ||
	    connector_why_held(c) != NULL || json_object_size(c->progress) == 0)
		return INT64_MAX;
	return object_int(c->progress, "end");
}

/* A connector_each_f. */
static enum err
add_ranges(void *arg, struct connector *c)
{
	const json_t *filters = json_object_get(c->definition, "filters"),
		     *each;
	char why[CONNECTOR_WHY_SIZE];
	struct senders *s = arg;
	struct sent_range *r;
	size_t i;

	for (i = 0; (each = json_array_get(filters, i)) != NULL; i++) {
		r = xmalloc(sizeof(*r));
		*r = (struct sent_range){.next = s->ranges,
		    .from = object_int(each, "from"),
		    .end = end_of(c)};
		memcpy(r->id, c->id, sizeof(r->id));
		if (connector_filter_init(
			&r->filter, json_object_get(each, "settings"), why))
			s->ranges = r;
		else
			free(r);
	}
	return ERR_OK;
}

enum err
senders_init(struct senders *s, struct store *st)
{
	*s = (struct senders){.ids = json_object()};
	return connector_list(st, CONNECTOR_DEFINITIONS, add_ranges, s);
}

void
senders_fini(struct senders *s)
{
	struct sent_range *r;

	while ((r = s->ranges) != NULL) {
		s->ranges = r->next;
		connector_filter_fini(&r->filter);
		free(r);
	}
	json_decref(s->ids);
}

void
senders_add(struct senders *s, const struct entry *e)
{
	const int64_t position = (int64_t)e->event.position;
	const struct sent_range *r;

	for (r = s->ranges; r != NULL; r = r->next)
		if (position >= r->from && position < r->end &&
		    connector_filter_accepts(&r->filter, e->stream, &e->event))
			json_object_set_new(s->ids, r->id, json_true());
}
