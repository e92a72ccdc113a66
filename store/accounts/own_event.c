#include "config.h"

#include <jansson.h>
#include <stdlib.h>

#include "store/access/system_damage.h"
#include "store/accounts/own_event.h"
#include "lib/identity.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "store/read/stream.h"

enum err
own_event_write(struct store *st, const struct own_event *own)
{
	struct event ev = {.id = own->id,
	    .type = slice_str(own->type),
	    .data = own->data,
	    .flags = own->is_json ? EVENT_DATA_IS_JSON : 0};
	struct new_event ne;
	struct append a = {.kind = APPEND_EVENTS,
	    .stream = own->stream,
	    .expected = own->expected,
	    .must_live = own->must_live,
	    .audit = own->audit,
	    .who = identity_server(),
	    .events = &ne,
	    .n = 1};
	enum err e;

	if (guid_is_zero(&ev.id))
		guid_random(&ev.id);
	if ((e = new_event_init(&ne, &ev)) != ERR_OK)
		return e;
	e = submit_change(st, &(struct change){.appends = &a});
	new_event_fini(&ne);
	return e;
}

enum err
own_event_write_json(
    struct store *st, struct own_event *own, struct buf *document)
{
	enum err e = ERR_NO_MEMORY;

	own->data = buf_slice(document);
	own->is_json = true;
	if (!buf_failed(document))
		e = own_event_write(st, own);
	buf_fini(document);
	return e;
}

enum err
own_event_encode(struct new_event *made, const char *type, const json_t *data)
{
	char *text = json_dumps(data, JSON_COMPACT | JSON_ENCODE_ANY);
	struct event ev = {
	    .type = slice_str(type), .flags = EVENT_DATA_IS_JSON};
	enum err e = ERR_NO_MEMORY;

	if (text != NULL) {
		ev.data = slice_str(text);
		guid_random(&ev.id);
		e = new_event_init(made, &ev);
	}
	free(text);
	return e;
}

struct reading {
	struct slice stream;
	struct buf *data;
	int64_t number;
};

static enum err
read_newest(struct txn *tx, void *arg)
{
	struct reading *r = arg;
	struct stream s;
	struct page *pg;
	enum err e;

	buf_reset(r->data);
	if ((e = stream_lookup(tx, r->stream, &s)) != ERR_OK)
		return e;
	r->number = s.last;
	pg = page_new();
	if ((e = stream_event(tx, &s, s.last, pg)) == ERR_OK)
		buf_add_slice(r->data, page_entry(pg, 0)->event.data);
	page_free(&pg);
	return system_damage_check(r->stream, e);
}

enum err
own_event_read(
    struct store *st, struct slice stream, struct buf *data, int64_t *number)
{
	struct reading r = {
	    .stream = stream, .data = data, .number = EVENT_NUMBER_NONE};
	enum err e = transaction_read(st, read_newest, &r);

	if (number != NULL && (e == ERR_OK || e == ERR_CORRUPT))
		*number = r.number;
	if (e == ERR_DELETED || e == ERR_NO_EVENT)
		return ERR_NO_STREAM;
	return e == ERR_OK && buf_failed(data) ? ERR_NO_MEMORY : e;
}
