#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/prometheus.h"
#include "lib/buf.h"
#include "lib/json/json.h"

static void
begin_family(
    struct prometheus *p, const char *name, const char *type, const char *help)
{
	snprintf(p->name, sizeof(p->name), "%s%s%s", p->prefix, name,
	    strcmp(type, "counter") == 0 ? p->total : "");
	buf_printf(p->buf, "# HELP %s %s\n# TYPE %s %s\n", p->name, help,
	    p->name, type);
}

void
prometheus_gauge(struct prometheus *p, const char *name, const char *help)
{
	begin_family(p, name, "gauge", help);
}

void
prometheus_counter(struct prometheus *p, const char *name, const char *help)
{
	begin_family(p, name, "counter", help);
}

void
prometheus_histogram(struct prometheus *p, const char *name, const char *help)
{
	begin_family(p, name, "histogram", help);
}

static void
begin_sample(struct prometheus *p, const char *labels)
{
	buf_add_str(p->buf, p->name);
	if (labels[0] != '\0')
		buf_printf(p->buf, "{%s}", labels);
}

void
prometheus_int(struct prometheus *p, const char *labels, uint64_t value)
{
	begin_sample(p, labels);
	buf_printf(p->buf, " %" PRIu64 "\n", value);
}

void
prometheus_real(struct prometheus *p, const char *labels, double value)
{
	begin_sample(p, labels);
	buf_printf(p->buf, " %.6f\n", value);
}

void
prometheus_buckets(struct prometheus *p, const char *labels,
    const uint64_t *buckets, uint64_t sum_us)
{
	uint64_t n = 0;
	size_t i;

	for (i = 0; i < p->nlimits; i++) {
		n += buckets[i];
		buf_printf(p->buf, "%s_bucket{%s,le=\"%.6f\"} %" PRIu64 "\n",
		    p->name, labels, p->limits_us[i] / 1e6, n);
	}
	n += buckets[p->nlimits];
	buf_printf(p->buf, "%s_bucket{%s,le=\"+Inf\"} %" PRIu64 "\n", p->name,
	    labels, n);
	buf_printf(p->buf, "%s_count{%s} %" PRIu64 "\n", p->name, labels, n);
	buf_printf(
	    p->buf, "%s_sum{%s} %.6f\n", p->name, labels, (double)sum_us / 1e6);
}

static void
add_escaped(struct buf *b, struct slice text)
{
	size_t i;

	for (i = 0; i < text.n; i++) {
		if (text.p[i] == '"' || text.p[i] == '\\')
			buf_add_char(b, '\\');
		if (text.p[i] == '\n')
			buf_add_str(b, "\\n");
		else
			buf_add_char(b, text.p[i]);
	}
}

/* One byte that is not UTF-8 would make Prometheus drop the whole scrape. */
static void
add_label(struct buf *b, const char *name, struct slice value)
{
	size_t n;

	buf_add_str(b, name);
	buf_add_str(b, "=\"");
	while ((n = json_utf8_length(value)) < value.n) {
		add_escaped(b, slice(value.p, n));
		buf_printf(b, "%%%02X", (unsigned char)value.p[n]);
		value = slice_from(value, n + 1);
	}
	add_escaped(b, value);
	buf_add_char(b, '"');
}

void
prometheus_labelled(struct prometheus *p, const struct prometheus_label *names,
    const char *labels, double value)
{
	const struct prometheus_label *l;

	buf_add_str(p->buf, p->name);
	for (l = names; l->name != NULL; l++) {
		buf_add_char(p->buf, l == names ? '{' : ',');
		add_label(p->buf, l->name, l->value);
	}
	buf_printf(p->buf, "%s%s} %.15g\n", labels[0] == '\0' ? "" : ",",
	    labels, value);
}
