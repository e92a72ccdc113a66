#include "config.h"

#include <jansson.h>
#include <stdio.h>

#include "lib/logging/log.h"
#include "lib/terminal/text.h"
#include "migrate/context.h"
#include "migrate/projections/definitions.h"
#include "migrate/sources/requests.h"
#include "migrate/switch/projections.h"
#include "store/projections/migrated.h"
#include "store/projections/projection.h"

#define MAX_TRIES 5

enum fate { FATE_RUNS, FATE_STOPPED, FATE_LOST, FATE_ABSENT };

static const char *const sentences[] = {
    [FATE_RUNS] = "runs here from where it was, and goes on running on the "
		  "old server",
    [FATE_STOPPED] = "stays stopped, as on the old server",
    [FATE_LOST] = "stays disabled, since its checkpoint cannot be used here; "
		  "once enabled, it may repeat or miss output",
    [FATE_ABSENT] = "is not here: it is yet to be copied, or cannot run here",
};

struct visit {
	const struct migrate_context *context;
	struct projections_preview *preview; /* NULL: they are started */
	enum err outcome;
};

static enum fate
find_fate(const struct migrate_context *c, const struct projection *p)
{
	const json_t *d = p->definition, *source = migrated_source(d);

	if (!definitions_is_waiting(p))
		return projection_flag(d, "enabled") ? FATE_RUNS : FATE_STOPPED;
	if (projection_flag(d, "wasStopped"))
		return FATE_STOPPED;
	if (definitions_is_rills(d))
		return c->is_preserving ? FATE_RUNS : FATE_LOST;
	return source == NULL || projection_flag(source, "recomputes")
		   ? FATE_LOST
		   : FATE_RUNS;
}

static void
print_fate(struct slice name, enum fate fate)
{
	char quoted[LOG_QUOTE_SIZE];

	printf("projection %s %s\n", log_quote(quoted, name), sentences[fate]);
}

/* A worker may be recording its owner's rights just now. */
static enum err
enable(struct store *st, struct slice name)
{
	struct projection p;
	int tries = 0;
	enum err e;

	do {
		if ((e = projection_read(st, name, &p)) == ERR_OK &&
		    definitions_is_waiting(&p)) {
			json_object_set_new(
			    p.definition, "enabled", json_true());
			e = projection_replace(st, name, &p);
		}
		projection_fini(&p);
	} while (e == ERR_WRONG_VERSION && ++tries < MAX_TRIES);
	return e;
}

/* A projection_each_f.  A transient one ends with the server that ran it. */
static void
visit_projection(void *arg, struct slice name, const struct projection *p)
{
	struct visit *v = arg;
	const enum fate fate = find_fate(v->context, p);

	if (v->outcome != ERR_OK ||
	    slice_is(projection_text(p->definition, "mode"), "Transient"))
		return;
	if (v->preview != NULL)
		v->preview->running += fate == FATE_RUNS;
	else if (fate == FATE_RUNS && definitions_is_waiting(p))
		v->outcome = enable(v->context->store, name);
	if (v->outcome == ERR_OK &&
	    (v->preview == NULL || v->preview->names_all || fate == FATE_LOST))
		print_fate(name, fate);
}

static enum err
visit_all(struct visit *v)
{
	enum err e = projection_list(v->context->store, visit_projection, v);

	if (e == ERR_OK)
		e = v->outcome;
	if (e != ERR_OK)
		ctl_text_fail(
		    0, "the projections are not ready: %s", err_text(e));
	return e;
}

static void
print_absent(const struct migrate_context *c)
{
	json_t *all = remote_projections(c->http), *listed;
	struct projection p;
	struct slice name;
	size_t i;

	json_array_foreach(all, i, listed) {
		name = slice_str(ctl_text_of(listed, "name"));
		if (name.n == 0 || name_is_system(name))
			continue;
		if (projection_read(c->store, name, &p) != ERR_OK)
			print_fate(name, FATE_ABSENT);
		projection_fini(&p);
	}
	json_decref(all);
}

enum err
switch_projections_preview(
    const struct migrate_context *c, struct projections_preview *preview)
{
	struct visit v = {.context = c, .preview = preview};

	print_absent(c);
	return visit_all(&v);
}

enum err
switch_projections_start(const struct migrate_context *c)
{
	struct visit v = {.context = c};

	return visit_all(&v);
}
