#include "config.h"

#include <ctype.h>

#include "fcgi/worker/otlp/messages.h"
#include "lib/hex.h"
#include "lib/json/json.h"
#include "store/events/protobuf.h"

/* Returns its value, which is empty; NULL: it was not added. */
static Pb__OtlpValue *
add_attribute(struct otlp_attributes *a, const char *key)
{
	size_t i;

	for (i = 0; i < a->n; i++)
		if (slice_is(protobuf_text(a->items[i].key), key))
			return NULL;
	if (i == OTLP_MAX_ATTRIBUTES)
		return NULL;
	pb__otlp_attribute__init(&a->items[i]);
	pb__otlp_value__init(&a->values[i]);
	a->items[i].key = protobuf_bytes(slice_str(key));
	a->items[i].value = &a->values[i];
	a->list[a->n++] = &a->items[i];
	return &a->values[i];
}

void
otlp_add_text(struct otlp_attributes *a, const char *key, const char *text)
{
	Pb__OtlpValue *v = add_attribute(a, key);

	if (v == NULL)
		return;
	v->has_text = true;
	v->text =
	    protobuf_bytes(slice(text, json_utf8_length(slice_str(text))));
}

void
otlp_add_int(struct otlp_attributes *a, const char *key, int64_t n)
{
	Pb__OtlpValue *v = add_attribute(a, key);

	if (v == NULL)
		return;
	v->has_integer = true;
	v->integer = n;
}

void
otlp_add_item(struct buf *batch, const ProtobufCMessage *item)
{
	Pb__OtlpBatch one = PB__OTLP_BATCH__INIT;
	struct buf encoded = {0};

	protobuf_add_bare(&encoded, item);
	one.item = protobuf_bytes(buf_slice(&encoded));
	protobuf_add_bare(batch, &one.base);
	buf_fini_part(&encoded, batch);
}

/* Control characters are dropped, so that none gets into a header. */
static char *
decode_in_place(char *text)
{
	const struct slice s = slice_trim(slice_str(text));
	size_t i, n = 0;
	int c;

	for (i = 0; i < s.n; i++) {
		c = (unsigned char)s.p[i];
		if (c == '%' && i + 2 < s.n && hex_byte(s.p + i + 1) >= 0) {
			c = hex_byte(s.p + i + 1);
			i += 2;
		}
		if (!iscntrl(c))
			text[n++] = (char)c;
	}
	text[n] = '\0';
	return text;
}

bool
otlp_next_pair(char **rest, char **key, char **value)
{
	while ((*value = strsep(rest, ",")) != NULL) {
		*key = decode_in_place(strsep(value, "="));
		if (*value != NULL && **key != '\0') {
			decode_in_place(*value);
			return true;
		}
	}
	return false;
}
