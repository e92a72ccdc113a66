#include "config.h"

#include <jansson.h>
#include <stdatomic.h>
#include <stdio.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/json/json.h"
#include "lib/json/string.h"
#include "store/audit/record.h"
#include "store/events/derived_name.h"

static atomic_bool is_enabled;

void
audit_enable(bool is_on)
{
	atomic_store(&is_enabled, is_on);
}

bool
audit_is_enabled(void)
{
	return atomic_load_explicit(&is_enabled, memory_order_relaxed);
}

json_t *
audit_text(struct slice bytes)
{
	struct buf text = {0};
	json_t *string;

	json_utf8_repair(&text, bytes);
	string = buf_failed(&text) || text.n == 0
		     ? json_string("")
		     : json_stringn(text.p, text.n);
	buf_fini(&text);
	return string;
}

json_t *
audit_stream_name(struct slice name)
{
	const size_t n = derived_name_value_at(name);

	return n < name.n ? json_pack("s%+", name.p, n, "*") : audit_text(name);
}

char *
audit_print(const char *action, struct slice user, json_t *details)
{
	json_t *record = json_pack("{ss so?}", "action", action, "user",
	    user.n > 0 ? audit_text(user) : NULL);
	char *text;

	json_object_update_missing(record, details);
	text = json_dumps(record, JSON_COMPACT);
	json_decref(record);
	json_decref(details);
	return text != NULL ? text : xasprintf("{\"action\":\"%s\"}", action);
}

struct slice
audit_prepare(
    char **storage, const char *action, struct slice user, json_t *details)
{
	if (action != NULL && audit_is_enabled())
		return slice_str(*storage = audit_print(action, user, details));
	json_decref(details);
	*storage = NULL;
	return slice("", 0);
}

bool
audit_event_type(char type[AUDIT_TYPE_SIZE], struct slice record)
{
	struct json_value v;

	if (!json_parse(&v, record, NULL) ||
	    (v = json_member(v, "action")).kind != JSON_KIND_STRING ||
	    v.text.n > AUDIT_TYPE_SIZE)
		return false;
	snprintf(
	    type, AUDIT_TYPE_SIZE, "$%.*s", (int)v.text.n - 2, v.text.p + 1);
	return true;
}
