#include "config.h"

#include "fcgi/http/formats/projection_doc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/spelling.h"

bool
projection_doc_has_misspelt(struct slice settings, struct buf *why)
{
	static const struct misspelt_name names[] = {
	    MISSPELT_NAME("emitEnabled"),
	    MISSPELT_NAME("trackEmittedStreams"),
	    MISSPELT_NAME("checkpointAfterMs"),
	    MISSPELT_NAME("checkpointHandledThreshold"),
	    MISSPELT_NAME("checkpointUnhandledBytesThreshold"),
	    MISSPELT_NAME("pendingEventsThreshold"),
	    MISSPELT_NAME("maxWriteBatchLength"),
	    MISSPELT_NAME("maxAllowedWritesInFlight"),
	};
	struct json_value document, v;
	struct json_iter it;
	struct slice name;
	const char *meant = NULL;

	if (!json_parse(&document, settings, NULL))
		return false;
	json_iter_init(&it, document);
	while (meant == NULL && json_iter_member(&it, &name, &v))
		meant = misspelt_find(name, names, ARRAY_SIZE(names));
	if (meant == NULL)
		return false;
	buf_add_char(why, '"');
	buf_add_slice(why, name);
	buf_printf(why, "\": %s.", meant);
	return true;
}
