#include "config.h"

#include <math.h>
#include <stdlib.h>

#include "fcgi/worker/otlp/messages.h"
#include "fcgi/worker/otlp/metrics.h"
#include "lib/clock.h"
#include "store/events/protobuf.h"
#include "store/process/stats/tally.h"

struct family {
	const char *name, *help, *type;
	uint64_t start_ns, now_ns;
	struct buf points; /* an OtlpPoints */

	/* Of the histogram whose lines are being read. */
	size_t nbuckets;
	uint64_t count, buckets[TALLY_LIMITS + 1];
	double bounds[TALLY_LIMITS + 1];
};

struct sample {
	const char *name;
	struct otlp_attributes labels;
	double value, bound; /* the label le; NAN: it has none */
};

/* From behind its opening quote.  Returns what follows the closing one. */
static char *
unescape_label(char *text)
{
	char *to = text;

	for (; *text != '"' && *text != '\0'; text++)
		if (*text == '\\' && text[1] != '\0')
			*to++ = *++text == 'n' ? '\n' : *text;
		else
			*to++ = *text;
	text += *text == '"';
	*to = '\0';
	return text;
}

static void
parse_sample(struct sample *s, char *line)
{
	char *p = line + strcspn(line, "{ "), *quote;
	const char *key;

	s->name = line;
	s->labels.n = 0;
	s->bound = NAN;
	while ((*p == '{' || *p == ',') && (quote = strchr(p, '"')) != NULL) {
		key = p + 1;
		*p = quote[-1] = '\0';
		p = unescape_label(quote + 1);
		if (strcmp(key, "le") == 0)
			s->bound = strtod(quote + 1, NULL);
		else
			otlp_add_text(&s->labels, key, quote + 1);
	}
	s->value = strtod(p + (*p == '}'), NULL);
	*p = '\0';
}

static void
add_point(struct family *f, const ProtobufCMessage *point)
{
	Pb__OtlpPoints one = PB__OTLP_POINTS__INIT;
	struct buf encoded = {0};

	protobuf_add_bare(&encoded, point);
	one.has_point = true;
	one.point = protobuf_bytes(buf_slice(&encoded));
	protobuf_add_bare(&f->points, &one.base);
	buf_fini_part(&encoded, &f->points);
}

static void
add_number(struct family *f, struct sample *s)
{
	Pb__OtlpNumberPoint p = PB__OTLP_NUMBER_POINT__INIT;

	p.start = f->start_ns;
	p.time = f->now_ns;
	p.value = s->value;
	p.attributes = s->labels.list;
	p.n_attributes = s->labels.n;
	add_point(f, &p.base);
}

/* Its buckets are cumulative, which OTLP's are not.  Its sum comes last. */
static void
add_to_histogram(struct family *f, struct sample *s)
{
	Pb__OtlpHistogramPoint p = PB__OTLP_HISTOGRAM_POINT__INIT;
	const char *suffix = strrchr(s->name, '_');

	if (!isnan(s->bound) && f->nbuckets <= TALLY_LIMITS) {
		f->bounds[f->nbuckets] = s->bound;
		f->buckets[f->nbuckets++] = (uint64_t)s->value - f->count;
		f->count = (uint64_t)s->value;
	}
	if (suffix == NULL || strcmp(suffix, "_sum") != 0 || f->nbuckets == 0)
		return;
	p.start = f->start_ns;
	p.time = f->now_ns;
	p.count = f->count;
	p.sum = s->value;
	p.buckets = f->buckets;
	p.n_buckets = f->nbuckets;
	p.bounds = f->bounds;
	p.n_bounds = f->nbuckets - 1;
	p.attributes = s->labels.list;
	p.n_attributes = s->labels.n;
	add_point(f, &p.base);
	f->count = f->nbuckets = 0;
}

static void
end_family(struct family *f, struct buf *batch)
{
	Pb__OtlpPoints kind = PB__OTLP_POINTS__INIT;
	Pb__OtlpMetric m = PB__OTLP_METRIC__INIT;

	if (f->points.n == 0)
		return;
	kind.has_temporality = strcmp(f->type, "gauge") != 0;
	kind.has_is_monotonic = strcmp(f->type, "counter") == 0;
	protobuf_add_bare(&f->points, &kind.base);
	m.name = protobuf_bytes(slice_str(f->name));
	m.description = protobuf_bytes(slice_str(f->help));
	m.gauge = m.sum = m.histogram = protobuf_bytes(buf_slice(&f->points));
	m.has_gauge = !kind.has_temporality;
	m.has_sum = kind.has_is_monotonic;
	m.has_histogram = !m.has_gauge && !m.has_sum;
	otlp_add_item(batch, &m.base);
	buf_fail_with(batch, &f->points);
	buf_reset(&f->points);
}

/* A keyword, the family's name, and its help or its type. */
static void
parse_comment(struct family *f, char *rest)
{
	const char *keyword = strsep(&rest, " "), *name = strsep(&rest, " ");

	if (rest == NULL)
		return;
	f->name = name;
	*(strcmp(keyword, "TYPE") == 0 ? &f->type : &f->help) = rest;
}

void
otlp_add_metrics(struct buf *batch, char *text, int64_t start)
{
	struct family f = {.name = "",
	    .help = "",
	    .type = "",
	    .start_ns = (uint64_t)start * OTLP_NS_PER_TICK,
	    .now_ns = (uint64_t)clock_now_ticks() * OTLP_NS_PER_TICK};
	struct sample s;
	char *line;

	while ((line = strsep(&text, "\n")) != NULL && *line != '\0') {
		if (slice_starts(slice_str(line), "# ")) {
			end_family(&f, batch);
			parse_comment(&f, line + 2);
			continue;
		}
		parse_sample(&s, line);
		if (strcmp(f.type, "histogram") == 0)
			add_to_histogram(&f, &s);
		else
			add_number(&f, &s);
	}
	end_family(&f, batch);
	buf_fini(&f.points);
}
