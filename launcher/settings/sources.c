#include "config.h"

#include "launcher/arena.h"
#include "launcher/plan.h"
#include "launcher/settings/env_overrides.h"
#include "lib/config/settings.h"
#include "launcher/settings/sources.h"

void
sources_note(struct plan *p, const char *key, const char *source)
{
	if (json_object_get(p->sources, key) == NULL)
		json_object_set_new(
		    p->sources, key, json_pack("{ss}", "source", source));
}

void
sources_note_all(struct plan *p, const char *source)
{
	void *i;

	for (i = json_object_iter(p->settings); i != NULL;
	     i = json_object_iter_next(p->settings, i))
		sources_note(p, json_object_iter_key(i), source);
}

void
sources_note_default(struct plan *p, const char *name, int value)
{
	json_object_set_new(p->sources, name,
	    json_pack("{ss so}", "source", "KurrentDB's default", "value",
		json_sprintf("%d", value)));
}

static void
note_given(
    struct plan *p, const struct overrides *all, const struct override *o)
{
	const struct setting *row = o->match.row;
	const char *name;

	if (row == NULL || row->kind >= SETTING_IGNORED ||
	    overrides_get(all, o->name) != o)
		return;
	name = arena_printf("%.*s", (int)strcspn(row->names, " *"), row->names);
	json_object_set_new(p->sources, name,
	    json_pack("{ss ss}", "source", o->label, "value",
		row->kind == SETTING_SECRET ? "(hidden)"
					    : overrides_text(all, name, "")));
}

/* Of the names that lead to a key, the first that was given counts. */
static void
note_origin(
    struct plan *p, const struct overrides *all, const struct conf_member *m)
{
	char *rest = arena_printf("%s", m->kurrentdb_names);
	const struct override *o;

	while (rest != NULL)
		if ((o = overrides_get(all, strsep(&rest, " "))) != NULL)
			sources_note(p, m->name, o->label);
}

void
sources_note_overrides(struct plan *p, const struct overrides *all)
{
	const struct conf_member *m;
	const struct override *o;

	for (m = conf_settings; m->name != NULL; m++)
		if (m->kurrentdb_names != NULL)
			note_origin(p, all, m);
	for (o = all->items; o < all->items + all->n; o++)
		note_given(p, all, o);
	sources_note_all(p, "KurrentDB's default");
}
