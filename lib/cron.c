#include "config.h"

#include <strings.h>
#include <sys/param.h>
#include <time.h>

#include "lib/buf.h"
#include "lib/cron.h"
#include "lib/json/string.h"

/* February 29 can take 40 years to fall on the same weekday again. */
#define MAX_SEARCH_S (INT64_C(41) * 366 * 86400)

static const char *const months[] = {"January", "February", "March", "April",
    "May", "June", "July", "August", "September", "October", "November",
    "December"};
static const char *const weekdays[] = {"Sunday", "Monday", "Tuesday",
    "Wednesday", "Thursday", "Friday", "Saturday"};

static const struct field {
	int min, max;
	const char *const *names;
	const char *rule;
} fields[CRON_FIELDS] = {
    {0, 59, NULL, "minutes must be 0 to 59, as in 5, 0,30, 10-20 or */15"},
    {0, 23, NULL, "hours must be 0 to 23, as in 5, 0,12, 9-17 or */6"},
    {1, 31, NULL, "days must be 1 to 31, as in 5, 1,15, 1-7 or */2"},
    {1, 12, months, "months must be 1 to 12, or names such as Jan"},
    {0, 6, weekdays, "weekdays must be 0 to 6, or names such as Sun"},
};

/* A name may be cut short. */
static bool
parse_value(const struct field *f, struct slice text, int64_t *value)
{
	const char *name;

	if (text.n == 0)
		return false;
	if (json_int(text, value))
		return *value >= f->min && *value <= f->max;
	for (*value = f->min; f->names != NULL && *value <= f->max; ++*value) {
		name = f->names[*value - f->min];
		if (text.n <= strlen(name) &&
		    strncasecmp(name, text.p, text.n) == 0)
			return true;
	}
	return false;
}

static bool
parse_item(const struct field *f, struct slice step_text, uint64_t *values)
{
	struct slice range = slice_take(&step_text, '/');
	int64_t from = f->min, to = f->max, step = 1, low, v;

	if (step_text.p != NULL && (!json_int(step_text, &step) || step < 1))
		return false;
	if (!slice_is(range, "*")) {
		if (!parse_value(f, slice_take(&range, '-'), &from) ||
		    (range.p != NULL && !parse_value(f, range, &to)))
			return false;
		if (range.p == NULL && step_text.p == NULL)
			to = from;
	}
	low = MIN(from, to);
	for (v = low; v <= from || v <= to; v++)
		if ((v - low) % step == 0)
			*values |= UINT64_C(1) << v;
	return true;
}

bool
cron_parse(struct cron *c, struct slice text, const char **why)
{
	struct slice list;
	int i;

	*c = (struct cron){{0}};
	for (i = 0; i < CRON_FIELDS && (text = slice_trim(text)).n > 0; i++) {
		*why = fields[i].rule;
		for (list = slice_take(&text, ' '); list.p != NULL;)
			if (!parse_item(&fields[i], slice_take(&list, ','),
				&c->values[i]))
				return false;
	}
	*why = "it must have five fields: minute, hour, day, month and weekday";
	if (i < CRON_FIELDS || text.n > 0)
		return false;
	*why = "none of its months has such a day";
	return cron_next(c, 0) >= 0;
}

static bool
has(const struct cron *c, enum cron_field f, int value)
{
	return (c->values[f] >> value & 1) != 0;
}

static void
print_field(struct buf *b, const struct cron *c, enum cron_field f)
{
	const char *comma = "";
	int from, to;

	for (from = fields[f].min; from <= fields[f].max; from = to + 1) {
		to = from;
		if (!has(c, f, from))
			continue;
		while (has(c, f, to + 1))
			to++;
		if (from == fields[f].min && to == fields[f].max)
			buf_add_char(b, '*');
		else if (from == to)
			buf_printf(b, "%s%d", comma, from);
		else
			buf_printf(b, "%s%d-%d", comma, from, to);
		comma = ",";
	}
}

void
cron_print(struct buf *b, const struct cron *c)
{
	enum cron_field f;

	for (f = 0; f < CRON_FIELDS; f++) {
		buf_add_str(b, f > 0 ? " " : "");
		print_field(b, c, f);
	}
}

/* 0: it matches.  A day is left in steps, since its length can vary. */
static int
minutes_to_skip(const struct cron *c, const struct tm *t)
{
	const bool is_day = has(c, CRON_DAY, t->tm_mday) &&
			    has(c, CRON_MONTH, t->tm_mon + 1) &&
			    has(c, CRON_WEEKDAY, t->tm_wday);

	if (!is_day && t->tm_hour < 22)
		return (22 - t->tm_hour) * 60 - t->tm_min;
	if (!is_day || !has(c, CRON_HOUR, t->tm_hour))
		return 60 - t->tm_min;
	return has(c, CRON_MINUTE, t->tm_min) ? 0 : 1;
}

int64_t
cron_next(const struct cron *c, int64_t after)
{
	int64_t at = after - after % 60 + 60, skip;
	struct tm local;

	for (; at - after < MAX_SEARCH_S; at += skip * 60) {
		if (localtime_r(&(time_t){(time_t)at}, &local) == NULL)
			break;
		if ((skip = minutes_to_skip(c, &local)) == 0)
			return at;
	}
	return -1;
}
