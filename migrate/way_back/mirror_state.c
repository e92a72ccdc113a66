#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/json/object.h"
#include "migrate/way_back/mirror_state.h"
#include "store/bdb/tables/switchover.h"

#define DOCUMENT "mirror"

static const char id_prefix[] = {'m', 'i', 'r', 'r', 'o', 'r'};

struct guid
mirror_new_id(void)
{
	struct guid id;

	guid_random(&id);
	memcpy(id.b, id_prefix, sizeof(id_prefix));
	return id;
}

bool
mirror_has_made(const struct guid *id)
{
	return memcmp(id->b, id_prefix, sizeof(id_prefix)) == 0;
}

static struct mirror_loss *
find_loss(struct mirror_loss_list *l, enum mirror_cause cause, const char *name)
{
	size_t i;

	for (i = 0; i < l->n; i++)
		if (l->all[i].cause == cause &&
		    strcmp(l->all[i].stream, name) == 0)
			return &l->all[i];
	return NULL;
}

void
mirror_losses_add(struct mirror_loss_list *l, enum mirror_cause cause,
    struct slice stream, uint64_t position)
{
	struct mirror_loss new = {.cause = cause}, *loss;

	log_quote(new.stream, stream);
	if ((loss = find_loss(l, cause, new.stream)) == NULL &&
	    l->n >= MIRROR_MAX_LOSSES) {
		new.stream[0] = '\0';
		loss = find_loss(l, cause, "");
	}
	if (loss == NULL && l->n < ARRAY_SIZE(l->all))
		*(loss = &l->all[l->n++]) = new;
	if (loss != NULL && (loss->events == 0 || position > loss->position)) {
		loss->events++;
		loss->position = position;
	}
}

void
mirror_losses_remove(struct mirror_loss_list *l, struct slice stream)
{
	char quoted[LOG_QUOTE_SIZE];
	size_t i, kept = 0;

	log_quote(quoted, stream);
	for (i = 0; i < l->n; i++)
		if (strcmp(l->all[i].stream, quoted) != 0)
			l->all[kept++] = l->all[i];
	l->n = kept;
}

static enum err
check_store(struct mirror_state *s, enum err e)
{
	if (e == ERR_OK)
		return e;
	snprintf(s->why, sizeof(s->why), "the store cannot be used: %s",
	    err_text(e));
	return e == ERR_CONFLICT ? ERR_UNAVAILABLE : e;
}

enum err
mirror_state_read(struct mirror_state *s, transaction_f *body, void *arg)
{
	return check_store(s, transaction_read(s->store, body, arg));
}

enum err
mirror_state_check(struct mirror_state *s, enum err e)
{
	if (e != ERR_OK)
		snprintf(s->why, sizeof(s->why), "%s%s",
		    s->peer.call.why[0] != '\0' ? s->peer.call.why
						: "it was interrupted",
		    e == ERR_DENIED && !s->rules.is_atom
			? "; the mirror needs an administrator's "
			  "login: `rillctl switch mirror TARGET`"
			: "");
	return e;
}

enum err
mirror_state_stop(
    struct mirror_state *s, enum mirror_cause cause, struct slice stream)
{
	char quoted[LOG_QUOTE_SIZE];

	s->stop = cause;
	snprintf(s->why, sizeof(s->why),
	    "%s%s %s.  To %s, run `rillctl switch %s --force`",
	    stream.n > 0 ? "the stream " : "this store",
	    stream.n > 0 ? log_quote(quoted, stream) : "",
	    mirror_cause_text(cause),
	    cause == CAUSE_ROLLBACK  ? "send that server what it lacks"
	    : cause == CAUSE_FOREIGN ? "go on although the two differ"
				     : "accept that from now on",
	    s->rules.is_atom ? "back" : "mirror");
	return ERR_CONFLICT;
}

static enum mirror_cause
parse_cause(const char *name)
{
	enum mirror_cause cause;

	for (cause = CAUSE_NONE; name != NULL && cause < CAUSES; cause++)
		if (strcmp(mirror_cause_name(cause), name) == 0)
			return cause;
	return CAUSE_NONE;
}

static void
read_losses(struct mirror_loss_list *l, const json_t *all)
{
	struct mirror_loss *loss;
	const json_t *one;

	for (l->n = 0; l->n < ARRAY_SIZE(l->all) &&
		       (one = json_array_get(all, l->n)) != NULL;
	     l->n++) {
		loss = &l->all[l->n];
		loss->cause = parse_cause(object_text(one, "cause"));
		snprintf(loss->stream, sizeof(loss->stream), "%s",
		    object_text(one, "stream"));
		loss->events = (uint64_t)object_int(one, "events");
		loss->position = (uint64_t)object_int(one, "position");
	}
}

static void
read_mark(struct peer_mark *mark, const json_t *d)
{
	mark->at.commit = (uint64_t)object_int(d, "commit");
	mark->at.prepare = (uint64_t)object_int(d, "prepare");
	guid_parse(&mark->id, slice_str(object_text(d, "id")));
}

/* A transaction_f. */
static enum err
get_document(struct txn *tx, void *state)
{
	struct mirror_state *s = state;

	json_decref(s->stored);
	s->stored = NULL;
	return tbl_switchover_get_document(tx, DOCUMENT, &s->stored);
}

enum err
mirror_state_load(struct mirror_state *s)
{
	const enum err e = mirror_state_read(s, get_document, s);
	const json_t *d = s->stored, *decided = json_object_get(d, "decided");
	size_t i;

	s->peer_name = xstrdup(object_text(d, "peer"));
	s->position = (uint64_t)object_int(d, "position");
	s->opened_at = (uint64_t)object_int(d, "openedAt");
	s->forgiven = (uint64_t)object_int(d, "forgiven");
	read_mark(&s->mark, json_object_get(d, "mark"));
	read_mark(&s->anchor, json_object_get(d, "anchor"));
	s->rules.backlog_end = (uint64_t)object_int(d, "backlogEnd");
	s->rules.is_filling = object_flag(d, "isFilling");
	s->is_prepared = object_flag(d, "isPrepared");
	s->stop = parse_cause(object_text(d, "stop"));
	for (i = 0; i < json_array_size(decided); i++)
		s->rules.is_decided[parse_cause(
		    json_string_value(json_array_get(decided, i)))] = true;
	read_losses(&s->losses, json_object_get(d, "losses"));
	return e;
}

static json_t *
describe_mark(const struct peer_mark *mark)
{
	char id[GUID_TEXT_LEN + 1];

	guid_print(id, &mark->id);
	return json_pack("{sI sI ss}", "commit", (json_int_t)mark->at.commit,
	    "prepare", (json_int_t)mark->at.prepare, "id", id);
}

static json_t *
describe(const struct mirror_state *s)
{
	json_t *decided = json_array(), *losses = json_array();
	const struct mirror_loss *loss;
	enum mirror_cause cause;

	for (cause = CAUSE_NONE + 1; cause < CAUSES; cause++)
		if (s->rules.is_decided[cause])
			json_array_append_new(
			    decided, json_string(mirror_cause_name(cause)));
	for (loss = s->losses.all; loss < s->losses.all + s->losses.n; loss++)
		json_array_append_new(losses,
		    json_pack("{ss ss sI sI}", "cause",
			mirror_cause_name(loss->cause), "stream", loss->stream,
			"events", (json_int_t)loss->events, "position",
			(json_int_t)loss->position));
	return json_pack("{sI ss sI so so sI sI sb sb ss so so}", "position",
	    (json_int_t)s->position, "peer", s->peer_name, "openedAt",
	    (json_int_t)s->opened_at, "mark", describe_mark(&s->mark), "anchor",
	    describe_mark(&s->anchor), "forgiven", (json_int_t)s->forgiven,
	    "backlogEnd", (json_int_t)s->rules.backlog_end, "isFilling",
	    s->rules.is_filling, "isPrepared", s->is_prepared, "stop",
	    mirror_cause_name(s->stop), "decided", decided, "losses", losses);
}

/* A transaction_f. */
static enum err
put_document(struct txn *tx, void *document)
{
	return tbl_switchover_put_document(tx, DOCUMENT, document);
}

enum err
mirror_state_save(struct mirror_state *s)
{
	json_t *document = describe(s);
	enum err e = document == NULL ? ERR_NO_MEMORY : ERR_OK;

	if (e == ERR_OK && !json_equal(document, s->stored))
		e = transaction_write(s->store, put_document, document);
	if (e == ERR_OK) {
		json_decref(s->stored);
		s->stored = json_incref(document);
	}
	json_decref(document);
	return check_store(s, e);
}

void
mirror_state_fini(struct mirror_state *s)
{
	json_decref(s->stored);
	free(s->peer_name);
}
