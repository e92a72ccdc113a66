#include "config.h"

#include "fcgi/http/formats/projection_doc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/spelling.h"

bool
projection_doc_has_typo(struct slice settings, struct buf *why)
{
	static const struct spelling_name names[] = {
	    SPELLING_NAME("emitEnabled"),
	    SPELLING_NAME("trackEmittedStreams"),
	    SPELLING_NAME("checkpointAfterMs"),
	    SPELLING_NAME("checkpointHandledThreshold"),
	    SPELLING_NAME("checkpointUnhandledBytesThreshold"),
	    SPELLING_NAME("pendingEventsThreshold"),
	    SPELLING_NAME("maxWriteBatchLength"),
	    SPELLING_NAME("maxAllowedWritesInFlight"),
	};
	struct json_value document, v;
	struct json_iter it;
	struct slice name;
	const char *meant = NULL;

	if (!json_parse(&document, settings, NULL))
		return false;
	json_iter_init(&it, document);
	while (meant == NULL && json_iter_member(&it, &name, &v))
		meant = spelling_find(name, names, ARRAY_SIZE(names));
	if (meant == NULL)
		return false;
	buf_add_char(why, '"');
	buf_add_slice(why, name);
	buf_printf(why, "\": %s.", meant);
	return true;
}
