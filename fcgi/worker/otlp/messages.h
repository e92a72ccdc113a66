/*
 * messages - the parts of OTLP that metrics and spans share.
 */
#ifndef FCGI_WORKER_OTLP_MESSAGES_H
#define FCGI_WORKER_OTLP_MESSAGES_H

#include "lib/buf.h"
#include "protocol/otlp.pb-c.h"

#define OTLP_NS_PER_TICK    100
#define OTLP_MAX_ATTRIBUTES 32

/* Empty if n is 0.  It points into itself, and borrows its texts. */
struct otlp_attributes {
	size_t n;
	Pb__OtlpAttribute *list[OTLP_MAX_ATTRIBUTES];
	Pb__OtlpAttribute items[OTLP_MAX_ATTRIBUTES];
	Pb__OtlpValue values[OTLP_MAX_ATTRIBUTES];
};

/* Both do nothing if the list is full, or has the key already. */
void otlp_add_text(struct otlp_attributes *, const char *key, const char *);
void otlp_add_int(struct otlp_attributes *, const char *key, int64_t);

/* Append a metric or a span to an OtlpBatch. */
void otlp_add_item(struct buf *batch, const ProtobufCMessage *);

/*
 * Cut the next KEY=VALUE off a variable of OpenTelemetry, in place.  They have
 * commas between them, and percent-encoded values.  False: there is no more.
 */
bool otlp_next_pair(char **rest, char **key, char **value);

#endif
