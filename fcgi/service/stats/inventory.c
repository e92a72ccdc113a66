#include "config.h"

#include <math.h>
#include <stdlib.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/projections/status.h"
#include "fcgi/service/stats/inventory.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "store/groups/status.h"
#include "store/process/transaction.h"

struct walk {
	struct inventory *inventory;
	struct request *request;
	bool sums, lists; /* what it fills in */
	enum err outcome;
};

/* Whether /subscriptions and /projections are open to the caller at all. */
static bool
may_list(const struct request *r)
{
	const struct conf *c = r->server->conf;

	return identity_is_signed_in(r->who) ||
	       (c->sign_in == CONF_SIGN_IN_OPTIONAL &&
		   c->permissions == CONF_PERMISSIONS_RILL);
}

/* Returns the array for its figures.  NULL: it is not listed. */
static double *
add_item(struct walk *w, struct inventory_list *list, struct slice name,
    struct slice stream)
{
	struct inventory_item *item;

	if (!w->lists || w->outcome != ERR_OK)
		return NULL;
	if (list->n == INVENTORY_MAX) {
		list->omitted++;
		return NULL;
	}
	item = &list->items[list->n++];
	w->outcome = page_copy(w->request->page, name, &item->name);
	if (w->outcome == ERR_OK)
		w->outcome = page_copy(w->request->page, stream, &item->stream);
	return item->figures;
}

static void
forget_groups(void *arg)
{
	const struct walk *w = arg;

	if (w->sums)
		w->inventory->sums = (struct inventory_group_sums){.n = 0};
	w->inventory->groups.n = 0;
	w->inventory->groups.omitted = 0;
}

static void
add_to_sums(struct inventory_group_sums *sums, const struct status *s)
{
	sums->n++;
	if (status_backlog(s) > sums->max_lag)
		sums->max_lag = status_backlog(s);
	sums->in_flight += s->in_flight;
	sums->waiting += s->waiting;
	sums->parked += s->parked;
	sums->delivered += s->delivered;
	sums->acked += s->acked;
}

static void
set_places(double *f, const struct status *s)
{
	if (slice_is(s->stream, "$all")) {
		f[INVENTORY_KNOWN_NUMBER] = f[INVENTORY_DONE_NUMBER] = NAN;
		f[INVENTORY_KNOWN_POSITION] =
		    (double)checkpoint_position(s->known);
		f[INVENTORY_DONE_POSITION] =
		    (double)checkpoint_position(s->processed);
	} else {
		f[INVENTORY_KNOWN_POSITION] = f[INVENTORY_DONE_POSITION] = NAN;
		f[INVENTORY_KNOWN_NUMBER] = (double)s->known;
		f[INVENTORY_DONE_NUMBER] = (double)s->processed;
	}
}

static double
seconds_since(int64_t ticks)
{
	const int64_t age = clock_now_ticks() - ticks;

	return ticks > 0 && age > 0 ? (double)age / CLOCK_TICKS_PER_S : 0;
}

static enum err
add_group(void *arg, const struct status *s)
{
	struct walk *w = arg;
	double *f = add_item(w, &w->inventory->groups, s->name, s->stream);

	if (w->sums)
		add_to_sums(&w->inventory->sums, s);
	if (f == NULL)
		return w->outcome;
	f[INVENTORY_LAG] = (double)status_backlog(s);
	f[INVENTORY_IN_FLIGHT] = s->in_flight;
	f[INVENTORY_PARKED] = (double)s->parked;
	f[INVENTORY_PARKED_AGE] = seconds_since(s->parked_since);
	f[INVENTORY_LAG_AGE] = s->pending_since < 0
				   ? (double)NAN
				   : seconds_since(s->pending_since);
	f[INVENTORY_EVER_PARKED] = (double)s->ever_parked;
	f[INVENTORY_UNPARKINGS] = (double)s->unparkings;
	f[INVENTORY_CONSUMERS] = (double)s->nconsumers;
	f[INVENTORY_DELIVERED] = (double)s->delivered;
	set_places(f, s);
	return w->outcome;
}

static enum err
walk_groups(struct walk *w, const struct identity *who)
{
	struct status_query all = {.who = who,
	    .wants_parked_history = w->lists,
	    .wants_pending_since = w->lists,
	    .begin = forget_groups,
	    .each = add_group,
	    .arg = w};

	return transaction_read(w->request->server->store, status_read, &all);
}

/* An operator sees every group, so one walk gives the sums and the list. */
static enum err
read_groups(struct inventory *inventory, struct request *r)
{
	struct walk w = {
	    inventory, r, true, identity_is_operator(r->who), ERR_OK};
	enum err e = walk_groups(&w, identity_server());

	if (e != ERR_OK || w.lists || !may_list(r))
		return e;
	w.sums = false;
	w.lists = true;
	return walk_groups(&w, r->who);
}

static void
add_projection(void *arg, const struct projection_status *p)
{
	struct walk *w = arg;
	double *f =
	    add_item(w, &w->inventory->projections, p->name, slice_str(""));
	bool is_faulted = slice_starts(p->status, "Faulted"),
	     is_running = slice_is(p->status, "Running");

	w->inventory->faulted += is_faulted;
	if (f == NULL)
		return;
	f[INVENTORY_RUNNING] = is_running;
	f[INVENTORY_FAULTED] = is_faulted;
	f[INVENTORY_STOPPED] = !is_running && !is_faulted;
	f[INVENTORY_STALLED] = slice_is(p->status, "Stopped (Enabled)");
	f[INVENTORY_PROGRESS] = p->progress > 0 ? p->progress / 100 : 0;
	f[INVENTORY_HANDLED] = (double)p->handled_since;
	f[INVENTORY_STATE_SIZE] = (double)p->state_size;
}

static enum err
read_projections(struct inventory *inventory, struct request *r)
{
	struct walk w = {inventory, r, true, may_list(r), ERR_OK};
	const struct projection_visitor t = {add_projection, &w};
	enum err e = projections_each(r, PROJECTIONS_LASTING, &t);

	return e == ERR_OK ? w.outcome : e;
}

enum err
inventory_read(struct inventory **out, struct request *r)
{
	enum err e;

	if ((*out = calloc(1, sizeof(**out))) == NULL)
		return ERR_NO_MEMORY;
	if ((e = read_groups(*out, r)) == ERR_OK)
		e = read_projections(*out, r);
	if (e != ERR_OK) {
		free(*out);
		*out = NULL;
	}
	return e;
}

void
inventory_print(
    const struct inventory_output *o, const char *labels, unsigned int figure)
{
	struct prometheus_label names[3] = {
	    {.name = o->stream_label}, {.name = o->name_label}};
	const struct inventory_item *item = o->list->items;

	for (; item < o->list->items + o->list->n; item++) {
		names[0].value = item->stream;
		names[1].value = item->name;
		if (!isnan(item->figures[figure]))
			prometheus_labelled(o->text,
			    o->stream_label != NULL ? names : names + 1, labels,
			    item->figures[figure]);
	}
}

void
inventory_print_families(
    const struct inventory_output *o, const struct inventory_family *f)
{
	for (; f->name != NULL; f++) {
		f->begin(o->text, f->name, f->help);
		inventory_print(o, "", f->figure);
	}
}
