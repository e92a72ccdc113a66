#include "config.h"

#include "lib/json/json.h"
#include "store/accounts/own_event.h"
#include "store/events/name.h"
#include "store/projections/migrated.h"
#include "store/projections/progress.h"

/* Of [state, result] the one that is wanted. */
static void
pick_state(struct buf *out, struct slice text, bool wants_result)
{
	struct json_value array, v, picked = {.kind = JSON_KIND_NULL};
	struct json_iter it;

	if (!json_parse(&array, text, NULL))
		return;
	json_iter_init(&it, array);
	if (json_iter_next(&it, &v))
		picked = v;
	if (wants_result && json_iter_next(&it, &v))
		picked = v;
	if (picked.kind != JSON_KIND_NULL)
		buf_add_slice(out, picked.text);
}

enum err
progress_read_state(
    struct store *st, const struct progress_query *q, struct buf *out)
{
	struct buf stream = {0}, data = {0};
	enum err e = ERR_NO_STREAM;

	buf_add_str(&stream, NAME_OF_STATES);
	buf_add_slice(&stream, q->run);
	buf_add_char(&stream, '/');
	buf_add_slice(&stream, q->partition);
	if (buf_failed(&stream))
		e = ERR_NO_MEMORY;
	else if (stream.n <= STREAM_MAX_NAME)
		e = own_event_read(st, buf_slice(&stream), &data, NULL);
	if (e == ERR_NO_STREAM)
		e = migrated_state(st, q->source, q->partition, &data);
	if (e == ERR_OK)
		pick_state(out, buf_slice(&data), q->wants_result);
	buf_fini_part(&data, out);
	buf_fini(&stream);
	if (e != ERR_OK && e != ERR_NO_STREAM)
		return e;
	return buf_failed(out) ? ERR_NO_MEMORY : ERR_OK;
}
