#include "config.h"

#include <stdio.h>

#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/json/string.h"
#include "store/accounts/own_event.h"
#include "store/index/settings.h"
#include "store/process/transaction.h"
#include "store/projections/built_in.h"
#include "store/projections/projection.h"
#include "store/write/append.h"

#define POLL_MS 20

struct query {
	enum index_kind kind;
	struct buf *text;
};

static enum err
read_query(struct txn *tx, void *arg)
{
	const struct query *q = arg;

	return index_settings_query(tx, q->kind, q->text);
}

enum err
built_in_query(struct store *st, enum index_kind kind, struct buf *text)
{
	return transaction_read(st, read_query, &(struct query){kind, text});
}

static enum err
read_rule(struct txn *tx, void *arg)
{
	struct index_rule *rule = arg;

	return index_settings_rule(tx, rule->kind, rule);
}

/* ERR_TAKEN: the newest query of the stream was set on this server. */
static enum err
check_copied(struct store *st, struct slice stream)
{
	struct json_value all;
	struct buf data = {0};
	enum err e = own_event_read(st, stream, &data, NULL);

	if (e == ERR_OK && !buf_failed(&data) &&
	    json_parse(&all, buf_slice(&data), NULL) &&
	    json_member(all, BUILT_IN_COPIED).kind == JSON_KIND_NULL &&
	    json_member(all, BUILT_IN_FOREIGN).kind == JSON_KIND_NULL)
		e = ERR_TAKEN;
	buf_fini(&data);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

enum err
built_in_check_copy(struct store *st, struct built_in_change *c)
{
	char name[INDEX_SETTINGS_NAME_SIZE];
	struct index_rule wanted = {.kind = c->kind}, now = wanted;
	enum err e = ERR_INVALID;

	if (index_rule_parse(&wanted, c->query, &c->why))
		e = check_copied(st, index_settings_stream(name, c->kind));
	if (e == ERR_OK)
		e = transaction_read(st, read_rule, &now);
	c->is_changed = e == ERR_OK && now.id != wanted.id;
	return e;
}

enum err
built_in_set_query(struct store *st, struct built_in_change *c)
{
	char name[INDEX_SETTINGS_NAME_SIZE];
	struct own_event ev = {.stream = index_settings_stream(name, c->kind),
	    .expected = EXPECT_ANY,
	    .type = INDEX_SETTINGS_TYPE};
	struct index_rule wanted = {.kind = c->kind}, now = wanted;
	struct buf data = {0};
	enum err e;

	c->is_changed = false;
	if (!index_rule_parse(&wanted, c->query, &c->why))
		return ERR_INVALID;
	if ((e = transaction_read(st, read_rule, &now)) != ERR_OK ||
	    now.id == wanted.id)
		return e;
	buf_add_str(&data, "{\"query\":");
	json_quote(&data, c->query);
	buf_add_char(&data, '}');
	e = own_event_write_json(st, &ev, &data);
	c->is_changed = e == ERR_OK;
	return e;
}

static enum err
read_complete(struct txn *tx, void *arg)
{
	struct index_rule *rule = arg;

	return index_settings_complete(tx, rule->kind, rule);
}

enum err
built_in_await(
    struct store *st, enum index_kind kind, int64_t ms, struct index_rule *rule)
{
	int64_t until = clock_mono_ms() + ms;
	enum err e;

	rule->kind = kind;
	while ((e = transaction_read(st, read_complete, rule)) == ERR_BEHIND &&
	       clock_mono_ms() < until)
		clock_sleep_ms(POLL_MS);
	return e;
}

static const char *const state_names[] = {[BUILT_IN_ENABLED] = "enabled",
    [BUILT_IN_DISABLED] = "disabled",
    [BUILT_IN_ABORTED] = "aborted"};

static struct slice
state_stream(char out[STREAM_MAX_NAME], struct slice name)
{
	snprintf(
	    out, STREAM_MAX_NAME, PROJECTED_STREAM "%.*s", (int)name.n, name.p);
	return slice_str(out);
}

enum err
built_in_read_state(
    struct store *st, struct slice name, enum built_in_state *state)
{
	char stream[STREAM_MAX_NAME];
	struct buf data = {0};
	enum err e =
	    own_event_read(st, state_stream(stream, name), &data, NULL);

	*state = BUILT_IN_ABORTED;
	while (*state != BUILT_IN_ENABLED &&
	       !slice_is(buf_slice(&data), state_names[*state]))
		(*state)--;
	buf_fini(&data);
	return e == ERR_NO_STREAM ? ERR_OK : e;
}

enum err
built_in_set_state(
    struct store *st, struct slice name, enum built_in_state state)
{
	char stream[STREAM_MAX_NAME];
	enum built_in_state before;
	enum err e = built_in_read_state(st, name, &before);

	if (e != ERR_OK || before == state)
		return e;
	return own_event_write(
	    st, &(struct own_event){.stream = state_stream(stream, name),
		    .expected = EXPECT_ANY,
		    .type = "$ProjectionSwitched",
		    .data = slice_str(state_names[state])});
}
