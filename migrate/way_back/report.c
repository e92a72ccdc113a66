#include "config.h"

#include <jansson.h>
#include <string.h>

#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "migrate/groups/streams.h"
#include "migrate/way_back/mirror.h"
#include "migrate/way_back/report.h"
#include "migrate/way_back/turn.h"
#include "store/access/defaults.h"
#include "store/events/tag_rule.h"
#include "store/index/user/registry.h"
#include "store/process/transaction.h"
#include "store/write/erasure.h"

/* What only Rill has. */
struct features {
	bool has_tag_rules;
	struct user_indexes *indexes;
};

static enum err
read_features(struct txn *tx, void *arg)
{
	struct features *f = arg;
	const struct tag_rules *rules;
	const enum err e = defaults_get_tag_rules(tx, &rules);

	f->has_tag_rules = e == ERR_OK && rules != NULL && rules->n > 0;
	user_indexes_release(&f->indexes);
	return e == ERR_OK ? user_indexes_get(tx, &f->indexes) : e;
}

static enum err
report_features(struct turn *t)
{
	struct features f = {0};
	struct name_list names = {0};
	const enum err e =
	    transaction_read(t->context.store, read_features, &f);
	size_t i;

	briefing_add(&t->briefing, BRIEFING_NOTICE,
	    "the events that it gets have new times, from which $maxAge "
	    "counts, "
	    "new positions, and new numbers in indexes");
	briefing_add(&t->briefing, BRIEFING_NOTICE,
	    "KurrentDB has no $tag- streams, queries, conditions on tags or "
	    "audit log; $tags stay in the events' metadata%s",
	    f.has_tag_rules ? ", but the tags that rules derive are gone" : "");
	if (!ctl_http_is_grpc(t->context.http))
		briefing_add(&t->briefing, BRIEFING_NOTICE,
		    "by HTTP, the JSON of events that have metadata may be "
		    "printed anew, with other spacing");
	for (i = 0; e == ERR_OK && i < f.indexes->n; i++)
		name_list_add(&names, f.indexes->all[i].name);
	name_list_report(&names, &t->briefing, BRIEFING_NOTICE,
	    "user-defined indexes do not go back, so create those that the old "
	    "server lacks");
	user_indexes_release(&f.indexes);
	return e;
}

/* An erasure by tag names no stream, and never the tag's value. */
static enum err
note_erasure(void *arg, const struct event *ev)
{
	json_t *record = migrate_walk_parse(ev), *seen = arg;
	const char *stream = ctl_text_of(record, "stream");

	if (json_is_object(record))
		json_object_set_new(seen,
		    stream[0] != '\0' ? stream : "(see " ERASURE_STREAM ")",
		    json_true());
	json_decref(record);
	return ERR_OK;
}

static enum err
report_erasures(struct turn *t)
{
	json_t *seen = json_object(), *unused;
	struct migrate_walk w = {.stream = slice_str(ERASURE_STREAM),
	    .each = note_erasure,
	    .arg = seen};
	const enum err e = migrate_walk_copy(&t->context, &w);
	struct name_list names = {0};
	const char *name;

	json_object_foreach(seen, name, unused) {
		name_list_add(&names, slice_str(name));
	}
	name_list_report(&names, &t->briefing, BRIEFING_NOTICE,
	    "the old server still holds whatever it had of the events that "
	    "were "
	    "erased here");
	json_decref(seen);
	return e;
}

/* By the cause that a line of mirror_list_losses() names. */
static enum briefing_kind
weigh_loss(struct slice line)
{
	enum mirror_cause cause;
	const char *text;

	for (cause = CAUSE_NO_HASH; cause < CAUSE_CATEGORY_ACL; cause++) {
		text = mirror_cause_text(cause);
		if (memmem(line.p, line.n, text, strlen(text)) != NULL)
			return BRIEFING_NOTICE;
	}
	return BRIEFING_OBSTACLE;
}

static enum err
report_losses(struct turn *t, struct mirror *m)
{
	struct mirror_losses losses = {0};
	struct buf lines = {0};
	enum err e = mirror_list_losses(m, &lines, &losses);
	struct slice rest = buf_slice(&lines), line;

	while (rest.n > 0) {
		line = slice_trim(slice_take(&rest, '\n'));
		briefing_add(&t->briefing, weigh_loss(line), "%.*s",
		    (int)line.n, line.p);
	}
	if (e == ERR_OK)
		e = buf_error(&lines);
	buf_fini(&lines);
	return e;
}

enum err
way_back_report(struct turn *t, struct mirror *m)
{
	enum err e = report_features(t);

	if (e == ERR_OK && (e = report_erasures(t)) == ERR_OK)
		e = report_losses(t, m);
	if (e != ERR_OK)
		ctl_text_fail(0, "the store cannot be read: %s", err_text(e));
	return e;
}
