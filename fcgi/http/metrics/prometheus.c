#include "config.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "fcgi/http/metrics/prometheus.h"
#include "fcgi/service/stats/inventory.h"
#include "lib/buf.h"
#include "lib/json/json.h"
#include "store/process/stats/tally.h"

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

	for (i = 0; i < TALLY_LIMITS; i++) {
		n += buckets[i];
		buf_printf(p->buf, "%s_bucket{%s,le=\"%.6f\"} %" PRIu64 "\n",
		    p->name, labels, tally_limits_us[i] / 1e6, n);
	}
	n += buckets[TALLY_LIMITS];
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

static void
add_names(struct prometheus *p, const struct inventory_item *item)
{
	if (item->stream.n == 0) {
		add_label(p->buf, "projection", item->name);
		return;
	}
	add_label(p->buf, p->stream_label, item->stream);
	buf_add_char(p->buf, ',');
	add_label(p->buf, p->group_label, item->name);
}

void
prometheus_items(struct prometheus *p, const char *labels,
    const struct inventory_list *list, unsigned int figure)
{
	const struct inventory_item *item;

	for (item = list->items; item < list->items + list->n; item++) {
		if (isnan(item->figures[figure]))
			continue;
		buf_add_str(p->buf, p->name);
		buf_add_char(p->buf, '{');
		add_names(p, item);
		buf_printf(p->buf, "%s%s} %.15g\n",
		    labels[0] == '\0' ? "" : ",", labels,
		    item->figures[figure]);
	}
}

void
prometheus_families(struct prometheus *p, const struct prometheus_family *f,
    const struct inventory_list *list)
{
	for (; f->name != NULL; f++) {
		f->begin(p, f->name, f->help);
		prometheus_items(p, "", list, f->figure);
	}
}
