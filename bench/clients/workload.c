#include "config.h"

#include <math.h>
#include <time.h>

#include "bench/clients/workload.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

#define CUSTOMERS         500000
#define PRODUCTS          50000
#define MAX_ITEMS         20
#define CORRELATED_EVENTS 5
#define MAX_WORD_LEN      7
#define FIRST_SECOND      1700000000

/* Between scattered events that share a correlation id. */
#define CORRELATION_DISTANCE 20000

/* What a generator is seeded for. */
enum {
	FOR_CONTENT,
	FOR_EVENT_ID,
	FOR_STREAM_ID,
	FOR_CUSTOMER_ID,
	FOR_PRODUCT_ID,
	FOR_CORRELATION_ID,
	FOR_CAUSATION_ID,
	FOR_SCATTERING
};

static const char *const categories[] = {
    "order", "cart", "order", "payment", "shipment"};

static const char *const steps[WORKLOAD_STREAM_EVENTS] = {"Opened", "LineAdded",
    "LineChanged", "DiscountApplied", "DeliveryScheduled", "Submitted",
    "Approved", "Invoiced", "Delivered", "Archived"};

static const char *const words[] = {"green", "black", "wide", "round", "linen",
    "copper", "ash", "desk", "shelf", "mirror", "jacket", "kettle", "charger",
    "basket", "upper", "lower", "church", "harbour", "meadow", "mill"};

static void
put_words(struct text *t, struct prng *r, int count)
{
	for (; count > 0; count--) {
		text_put(t, words[prng_below(r, COUNT(words))]);
		if (count > 1)
			text_put(t, " ");
	}
}

/* One event a second. */
static void
put_time(struct text *t, struct prng *r, uint64_t n)
{
	time_t second = (time_t)(FIRST_SECOND + n);
	char whole[32];
	struct tm tm;

	strftime(whole, sizeof(whole), "%FT%T.", gmtime_r(&second, &tm));
	text_put(t, whole);
	text_put_decimal(t, prng_below(r, 1000000000), 9);
	text_put(t, "Z");
}

static void
put_address(struct text *t, struct prng *r)
{
	text_put(t, "{\"street\":\"");
	put_words(t, r, 2);
	text_put(t, " ");
	text_put_decimal(t, prng_below(r, 200), 1);
	text_put(t, "\",\"postalCode\":\"");
	text_put_decimal(t, prng_below(r, 100000), 5);
	text_put(t, "\"}");
}

static void
put_item(struct text *t, struct prng *r)
{
	text_put(t, "{\"productId\":\"");
	text_put_uuid(t, FOR_PRODUCT_ID, prng_below(r, PRODUCTS));
	text_put(t, "\",\"description\":\"");
	put_words(t, r, 3);
	text_put(t, "\",\"quantity\":");
	text_put_decimal(t, 1 + prng_below(r, 5), 1);
	text_put(t, ",\"unitPrice\":");
	text_put_decimal(t, prng_below(r, 300), 1);
	text_put(t, ".");
	text_put_decimal(t, prng_below(r, 100), 2);
	text_put(t, ",\"taxRate\":0.19}");
}

/* Their number is log-normal: most events have a few, and some have many. */
static void
put_items(struct text *t, struct prng *r)
{
	int i, count = 1 + (int)exp(0.7 + 0.9 * prng_normal(r));

	for (i = 0; i < count && i < MAX_ITEMS; i++) {
		text_put(t, i == 0 ? "[" : ",");
		put_item(t, r);
	}
	text_put(t, "]");
}

static void
set_data(struct workload_event *e, struct prng *r, uint64_t n, uint64_t stream)
{
	struct text t = text_begin(e->data, WORKLOAD_SHOP_BYTES);

	text_put(&t, "{\"id\":\"");
	text_put_uuid(&t, FOR_STREAM_ID, stream);
	text_put(&t, "\",\"customerId\":\"");
	text_put_uuid(&t, FOR_CUSTOMER_ID, stream % CUSTOMERS);
	text_put(&t, "\",\"occurredAt\":\"");
	put_time(&t, r, n);
	text_put(&t, "\",\"address\":");
	put_address(&t, r);
	text_put(&t, ",\"currency\":\"EUR\",\"items\":");
	put_items(&t, r);
	text_put(&t, "}");
	e->data_len = t.len;
	e->is_json = true;
}

static void
set_metadata(
    struct workload_event *e, struct prng *r, uint64_t n, uint64_t stream)
{
	struct text t = text_begin(e->metadata, sizeof(e->metadata));
	uint64_t by_stream = stream * WORKLOAD_STREAM_EVENTS + e->revision;

	text_put(&t, "{\"$correlationId\":\"");
	text_put_uuid(&t, FOR_CORRELATION_ID, by_stream / CORRELATED_EVENTS);
	text_put(&t, "\",\"$causationId\":\"");
	text_put_uuid(&t, FOR_CAUSATION_ID, n);
	text_put(&t, "\",\"traceparent\":\"00-");
	text_put_hex(&t, r, 16);
	text_put_hex(&t, r, 16);
	text_put(&t, "-");
	text_put_hex(&t, r, 16);
	text_put(&t, "-01\"}");
}

static void
set_id(struct workload_event *e, uint64_t n)
{
	struct text t = text_begin(e->id, sizeof(e->id));

	text_put_uuid(&t, FOR_EVENT_ID, n);
}

void
workload_shop_stream(char name[WORKLOAD_NAME_BYTES], uint64_t stream)
{
	struct text t = text_begin(name, WORKLOAD_NAME_BYTES);

	text_put(&t, categories[stream % COUNT(categories)]);
	text_put(&t, "-");
	text_put_uuid(&t, FOR_STREAM_ID, stream);
}

void
workload_shop(const struct workload *w, uint64_t n, struct workload_event *e)
{
	struct text type = text_begin(e->type, sizeof(e->type));
	struct prng r = prng_seed(FOR_CONTENT, n);
	uint64_t turn = n / w->streams;
	uint64_t closed = turn / WORKLOAD_STREAM_EVENTS * w->streams;
	uint64_t stream = closed + n % w->streams;

	workload_shop_stream(e->stream, stream);
	e->revision = turn % WORKLOAD_STREAM_EVENTS;
	text_put(&type, categories[stream % COUNT(categories)]);
	text_put(&type, steps[e->revision]);
	set_id(e, n);
	set_data(e, &r, n, stream);
	set_metadata(e, &r, n, stream);
}

void
workload_scattered(
    const struct workload *w, uint64_t n, struct workload_event *e)
{
	const struct workload shop = {.streams = CORRELATION_DISTANCE};
	struct prng r = prng_seed(FOR_SCATTERING, n);

	workload_shop(&shop, n, e);
	workload_shop_stream(e->stream, prng_below(&r, w->streams));
	e->revision = WORKLOAD_ANY_REVISION;
}

/* All of an event of a fixed size, but its content. */
static void
describe_sized(const struct workload *w, uint64_t n, struct workload_event *e)
{
	struct text stream = text_begin(e->stream, sizeof(e->stream));
	struct text type = text_begin(e->type, sizeof(e->type));

	text_put(&stream, "load-");
	text_put_decimal(&stream, n % w->streams + 1, 1);
	e->revision = n / w->streams;
	text_put(&type, "benched");
	set_id(e, n);
	e->metadata[0] = '\0';
	e->data_len = w->bytes;
}

void
workload_text(const struct workload *w, uint64_t n, struct workload_event *e)
{
	struct text t = text_begin(e->data, w->bytes + 1);
	struct prng r = prng_seed(FOR_CONTENT, n);
	size_t end = w->bytes - 2; /* where the closing quote goes */

	describe_sized(w, n, e);
	e->is_json = true;
	text_put(&t, "{\"p\":\"");
	while (t.len + MAX_WORD_LEN < end) {
		put_words(&t, &r, 1);
		text_put(&t, " ");
	}
	while (t.len < end)
		text_put(&t, ".");
	text_put(&t, "\"}");
}

void
workload_random(const struct workload *w, uint64_t n, struct workload_event *e)
{
	struct prng r = prng_seed(FOR_CONTENT, n);
	uint64_t bits = 0;
	size_t i;

	describe_sized(w, n, e);
	e->is_json = false;
	for (i = 0; i < w->bytes; i++, bits >>= 8) {
		if (i % sizeof(bits) == 0)
			bits = prng_next(&r);
		e->data[i] = (char)bits;
	}
}
