#include "config.h"

#include <assert.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "lib/be.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/switchover.h"
#include "store/bdb/tables/tbl.h"

#define KEY      "switch"
#define PREFIX   slice("\0\150", 2)
#define KEY_SIZE (2 + SWITCHOVER_MAX_NAME)

#define AT_PHASE     0
#define AT_CLOSED    1
#define AT_OPENED_AT 2
#define AT_PEER      10
#define MAX_SIZE     (AT_PEER + CONF_TEXT_MAX)

enum err
tbl_switchover_get(struct txn *tx, void *switchover)
{
	struct switchover *s = switchover;
	unsigned char raw[MAX_SIZE] = {0};
	struct tbl_value v = {.value = raw, .size = sizeof(raw)};
	enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(KEY), &v);

	*s = (struct switchover){.phase = SWITCH_NONE};
	if (e == ERR_NO_EVENT)
		e = tbl_get(tx, TABLE_INDEXES, PREFIX, &v);
	if (e != ERR_OK)
		return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
	if (v.n < AT_PEER || raw[AT_PHASE] > SWITCH_TURNED_BACK)
		return ERR_CORRUPT;
	s->phase = (enum switch_phase)raw[AT_PHASE];
	s->closed = raw[AT_CLOSED] != 0;
	s->opened_at = be_get64(raw + AT_OPENED_AT);
	memcpy(s->peer, raw + AT_PEER, v.n - AT_PEER);
	return ERR_OK;
}

enum err
tbl_switchover_get_phase(struct txn *tx, void *phase)
{
	unsigned char raw = SWITCH_NONE;
	struct tbl_value v = {.value = &raw, .size = 1, .is_head = true};
	const enum err e = tbl_get(tx, TABLE_COUNTERS, slice_str(KEY), &v);

	*(enum switch_phase *)phase = SWITCH_NONE;
	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if (raw > SWITCH_TURNED_BACK)
		return ERR_CORRUPT;
	*(enum switch_phase *)phase = (enum switch_phase)raw;
	return ERR_OK;
}

enum err
tbl_switchover_require_open(struct txn *tx, void *unused)
{
	enum switch_phase phase;
	const enum err e = tbl_switchover_get_phase(tx, &phase);

	(void)unused;
	return e == ERR_OK && switch_phase_refuses_writes(phase) &&
		       !tx->is_migrating
		   ? ERR_READ_ONLY
		   : e;
}

enum err
tbl_switchover_get_horizon(struct txn *tx, uint64_t *position)
{
	enum switch_phase phase;
	json_t *mirror;
	json_int_t sent;
	enum err e = tbl_switchover_get_phase(tx, &phase);

	*position = phase == SWITCH_NONE ? UINT64_MAX : 0;
	if (e != ERR_OK || phase != SWITCH_MIRRORING ||
	    (e = tbl_switchover_get_document(tx, "mirror", &mirror)) != ERR_OK)
		return e;
	if ((sent = json_integer_value(json_object_get(mirror, "position"))) >
	    0)
		*position = (uint64_t)sent;
	json_decref(mirror);
	return ERR_OK;
}

static enum err
remove_row(struct txn *tx, enum table t, struct slice key)
{
	const enum err e = tbl_delete(tx, t, key);

	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static enum err
write_row(struct txn *tx, const struct switchover *s)
{
	const size_t n = strnlen(s->peer, CONF_TEXT_MAX);
	unsigned char raw[MAX_SIZE];
	const struct slice value = slice(raw, AT_PEER + n);
	enum err e;

	raw[AT_PHASE] = (unsigned char)s->phase;
	raw[AT_CLOSED] = s->closed;
	be_put64(raw + AT_OPENED_AT, s->opened_at);
	memcpy(raw + AT_PEER, s->peer, n);
	if (s->phase != SWITCH_NONE)
		return tbl_put(tx, TABLE_COUNTERS, slice_str(KEY), value);
	e = n > 0 || s->opened_at != 0 || s->closed
		? tbl_put(tx, TABLE_INDEXES, PREFIX, value)
		: remove_row(tx, TABLE_INDEXES, PREFIX);
	return e == ERR_OK ? remove_row(tx, TABLE_COUNTERS, slice_str(KEY)) : e;
}

/* The counters are written again, since their length depends on the phase. */
enum err
tbl_switchover_put(struct txn *tx, void *switchover)
{
	struct counters next;
	enum err e;

	if ((e = tbl_counters_get_for_update(tx, &next)) != ERR_OK ||
	    (e = write_row(tx, switchover)) != ERR_OK)
		return e;
	return tbl_counters_put(tx, &next);
}

static struct slice
document_key(char raw[KEY_SIZE], const char *name)
{
	const struct slice rest = slice_str(name);

	assert(rest.n > 0 && rest.n <= SWITCHOVER_MAX_NAME);
	memcpy(raw, PREFIX.p, PREFIX.n);
	memcpy(raw + PREFIX.n, rest.p, rest.n);
	return slice(raw, PREFIX.n + rest.n);
}

enum err
tbl_switchover_get_document(struct txn *tx, const char *name, json_t **document)
{
	char key[KEY_SIZE];
	struct tbl_value v = {.value = malloc(SWITCHOVER_MAX_DOCUMENT_BYTES),
	    .size = SWITCHOVER_MAX_DOCUMENT_BYTES};
	enum err e;

	*document = NULL;
	if (v.value == NULL)
		return ERR_NO_MEMORY;
	e = tbl_get(tx, TABLE_INDEXES, document_key(key, name), &v);
	if (e == ERR_OK && (*document = json_loadb(
				v.value, v.n, JSON_ALLOW_NUL, NULL)) == NULL)
		e = ERR_CORRUPT;
	free(v.value);
	return e == ERR_NO_EVENT || e == ERR_UNAVAILABLE ? ERR_OK : e;
}

enum err
tbl_switchover_put_document(
    struct txn *tx, const char *name, const json_t *document)
{
	char raw[KEY_SIZE], *text;
	const struct slice key = document_key(raw, name);
	enum err e;

	if (document == NULL)
		return remove_row(tx, TABLE_INDEXES, key);
	assert(json_is_object(document) || json_is_array(document));
	if ((text = json_dumps(document, JSON_COMPACT)) == NULL)
		return ERR_NO_MEMORY;
	e = strlen(text) > SWITCHOVER_MAX_DOCUMENT_BYTES
		? ERR_TOO_LARGE
		: tbl_put(tx, TABLE_INDEXES, key, slice_str(text));
	free(text);
	return e;
}

bool
tbl_switchover_has_key(struct slice key)
{
	return slice_is(key, KEY);
}
