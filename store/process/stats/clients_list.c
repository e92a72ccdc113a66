#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "lib/clock.h"
#include "store/process/stats/clients_file.h"
#include "store/process/stats/clients_list.h"

static int
compare_clients(const void *a, const void *b)
{
	const struct clients_client *one = a, *other = b;

	return clients_who_compare(&one->who, &other->who);
}

static int
compare_calls(const void *a, const void *b)
{
	const struct clients_call *one = a, *other = b;
	int order = clients_who_compare(&one->who, &other->who);

	return order != 0
		   ? order
		   : (one->since > other->since) - (one->since < other->since);
}

/* Grow the list for all that a part has.  False: out of memory. */
static bool
grow_list(struct clients_list *l, uint64_t nclients, uint64_t ncalls)
{
	void *p = realloc(l->clients,
	    (l->nclients + nclients + ncalls + 1) * sizeof(*l->clients));

	if (p == NULL)
		return false;
	l->clients = p;
	p = realloc(l->calls, (l->ncalls + ncalls + 1) * sizeof(*l->calls));
	if (p == NULL)
		return false;
	l->calls = p;
	return true;
}

/* A long call says of its client what that one's row may not say any more. */
static void
add_caller(struct clients_list *l, const struct clients_call *call)
{
	l->clients[l->nclients++] = (struct clients_client){
	    .who = call->who, .since = call->since, .last = call->since};
}

/* A clients_part_f. */
static enum err
add_part(void *arg, struct clients_part *part)
{
	struct clients_list *l = arg;
	uint64_t nclients = atomic_load(&part->nclients),
		 ncalls = atomic_load(&part->ncalls), i;

	if (!grow_list(l, nclients, ncalls))
		return ERR_NO_MEMORY;
	for (i = 0; i < nclients; i++)
		l->nclients += clients_row_read(&l->clients[l->nclients],
		    part->clients[i], CLIENTS_WORDS(*l->clients));
	for (i = 0; i < ncalls; i++)
		if (clients_row_read(&l->calls[l->ncalls], part->calls[i],
			CLIENTS_WORDS(*l->calls)))
			add_caller(l, &l->calls[l->ncalls++]);
	return ERR_OK;
}

/* What two processes know of the same client. */
static void
merge(struct clients_client *c, const struct clients_client *other)
{
	const struct clients_client *later = other->last > c->last ? other : c,
				    *earlier = later == c ? other : c;
	struct clients_who who = later->who;

	if (who.login[0] == '\0')
		memcpy(who.login, earlier->who.login, sizeof(who.login));
	c->who = who;
	c->calls += other->calls;
	c->last = later->last;
	if (other->since < c->since)
		c->since = other->since;
}

static void
merge_clients(struct clients_list *l)
{
	size_t i, n = 0;

	for (i = 0; i < l->nclients; i++)
		if (n > 0 &&
		    compare_clients(&l->clients[n - 1], &l->clients[i]) == 0)
			merge(&l->clients[n - 1], &l->clients[i]);
		else
			l->clients[n++] = l->clients[i];
	l->nclients = n;
}

/* Give each client its calls, and leave out the idle ones. */
static void
attach_calls(struct clients_list *l)
{
	int64_t idle =
	    clock_now_ticks() - CLIENTS_IDLE_S * (int64_t)CLOCK_TICKS_PER_S;
	struct clients_client *c;
	size_t i, n = 0, call = 0;

	for (i = 0; i < l->nclients; i++) {
		c = &l->clients[i];
		c->first_open = call;
		while (call < l->ncalls &&
		       clients_who_compare(&c->who, &l->calls[call].who) == 0)
			call++;
		c->nopen = call - c->first_open;
		if (c->nopen > 0 || c->last > idle)
			l->clients[n++] = *c;
	}
	l->nclients = n;
}

enum err
clients_list_read(struct clients_list *l, const char *dir)
{
	enum err e;

	*l = (struct clients_list){.nclients = 0};
	e = clients_file_walk(dir, add_part, l);
	if (e != ERR_OK) {
		clients_list_fini(l);
		return e;
	}
	if (l->nclients == 0)
		return ERR_OK;
	qsort(l->clients, l->nclients, sizeof(*l->clients), compare_clients);
	qsort(l->calls, l->ncalls, sizeof(*l->calls), compare_calls);
	merge_clients(l);
	attach_calls(l);
	return ERR_OK;
}

void
clients_list_fini(struct clients_list *l)
{
	free(l->clients);
	free(l->calls);
	*l = (struct clients_list){.nclients = 0};
}

static const char *const kinds[CLIENTS_KINDS] = {
    [CLIENTS_SUBSCRIPTION] = "subscription",
    [CLIENTS_CONSUMER] = "consumer",
    [CLIENTS_APPENDS] = "appends",
};

static json_t *
json_time(int64_t ticks)
{
	char text[CLOCK_TEXT_SIZE];

	clock_print(text, ticks);
	return json_string(text);
}

static json_t *
call_json(const struct clients_call *c)
{
	json_t *o = json_pack("{s:s, s:o, s:I}", "kind", kinds[c->kind],
	    "since", json_time(c->since), "sent", (json_int_t)c->sent);

	if (c->kind != CLIENTS_APPENDS)
		json_object_set_new(
		    o, "stream", json_string(clients_stream(c)));
	if (c->kind == CLIENTS_CONSUMER) {
		json_object_set_new(o, "group", json_string(clients_group(c)));
		json_object_set_new(
		    o, "held", json_integer((json_int_t)c->held));
	}
	return o;
}

static json_t *
client_json(const struct clients_list *l, const struct clients_client *c)
{
	json_t *open = json_array(),
	       *o = json_pack("{s:s, s:s, s:s, s:i, s:o, s:o, s:I, s:o}",
		   "name", c->who.name, "login", c->who.login, "address",
		   c->who.address, "port", (int)c->who.port, "since",
		   json_time(c->since), "last", json_time(c->last), "calls",
		   (json_int_t)c->calls, "open", open);
	size_t i;

	for (i = 0; i < c->nopen; i++)
		json_array_append_new(
		    open, call_json(&l->calls[c->first_open + i]));
	return o;
}

json_t *
clients_list_json(const struct clients_list *l)
{
	json_t *all = json_array();
	size_t i;

	for (i = 0; i < l->nclients; i++)
		json_array_append_new(all, client_json(l, &l->clients[i]));
	return all;
}
