#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sysexits.h>
#include <time.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/node_client/http.h"
#include "lib/terminal/text.h"
#include "rillctl/client/filters.h"
#include "rillctl/options/args.h"
#include "store/events/filter.h"

#define DAY_S     86400
#define DAY_TICKS ((int64_t)DAY_S * CLOCK_TICKS_PER_S)

static const struct {
	const char *names; /* each between spaces */
	int64_t seconds;
} units[] = {{" s sec secs second seconds ", 1},
    {" m min mins minute minutes ", 60}, {" h hour hours ", 3600},
    {" d day days ", DAY_S}, {" w week weeks ", (int64_t)7 * DAY_S}};

/* 0: it is no unit. */
static int64_t
seconds_of(const char *unit, size_t n)
{
	char *word = xasprintf(" %.*s ", (int)n, unit);
	int64_t seconds = 0;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(units); i++)
		if (strstr(units[i].names, word) != NULL)
			seconds = units[i].seconds;
	free(word);
	return seconds;
}

/* As 90s, 1h30m, -2h or "3 days ago". */
static bool
parse_age(int64_t *ticks, const char *text, int64_t now)
{
	int64_t seconds = 0, unit, count;
	size_t n;

	text += *text == '-';
	do {
		n = strspn(text, "0123456789");
		if (n == 0 || n > 9)
			return false;
		count = strtoll(text, NULL, 10);
		text += n + strspn(text + n, " ");
		n = strcspn(text, " 0123456789");
		if ((unit = seconds_of(text, n)) == 0)
			return false;
		if ((seconds += count * unit) > now / CLOCK_TICKS_PER_S)
			seconds = now / CLOCK_TICKS_PER_S;
		text += n + strspn(text + n, " ");
	} while (*text != '\0' && strcmp(text, "ago") != 0);
	*ticks = now - seconds * CLOCK_TICKS_PER_S;
	return true;
}

static bool
parse_relative(int64_t *ticks, const char *text)
{
	int64_t now = clock_now_ticks();

	if (strcasecmp(text, "now") == 0)
		*ticks = now;
	else if (strcasecmp(text, "today") == 0)
		*ticks = now - now % DAY_TICKS;
	else if (strcasecmp(text, "yesterday") == 0)
		*ticks = now - now % DAY_TICKS - DAY_TICKS;
	else
		return parse_age(ticks, text, now);
	return true;
}

/* The first n bytes of text, taken as UTC. */
static bool
parse_as_utc(int64_t *ticks, const char *text, size_t n)
{
	char *zoned = xasprintf("%.*sZ", (int)n, text);
	bool is = filter_since_parse(ticks, slice_str(zoned));

	free(zoned);
	return is;
}

/* Without a zone, a time is clear only where local time is UTC. */
static bool
check_zone(int64_t ticks, const char *name, const char *text)
{
	time_t seconds = (time_t)(ticks / CLOCK_TICKS_PER_S);
	struct tm local;
	long minutes;

	tzset();
	if (localtime_r(&seconds, &local) == NULL || local.tm_gmtoff == 0)
		return true;
	minutes = labs(local.tm_gmtoff) / 60;
	return ctl_text_fail(false,
	    "--%s needs a time zone: '%s%c%02ld:%02ld' is local time, and "
	    "'%sZ' is UTC",
	    name, text, local.tm_gmtoff < 0 ? '-' : '+', minutes / 60,
	    minutes % 60, text);
}

bool
ctl_filters_parse_time(int64_t *ticks, const char *name, const char *text)
{
	size_t n = strlen(text);

	if (filter_since_parse(ticks, slice_str(text)) ||
	    parse_relative(ticks, text) ||
	    (n > 4 && strcmp(text + n - 4, " UTC") == 0 &&
		parse_as_utc(ticks, text, n - 4)))
		return true;
	if (parse_as_utc(ticks, text, n))
		return check_zone(*ticks, name, text);
	return ctl_text_fail(false,
	    "--%s must be a time such as 2026-01-31, 2026-01-31T08:00Z, today, "
	    "or 2h for two hours ago, not \"%s\"",
	    name, text);
}

/* The node ignores an empty filter, which an unset variable easily gives. */
static int
add_text(struct ctl_filters *s, const char *name, const char *value)
{
	char *before = s->query, *escaped;

	if (value == NULL)
		return EX_OK;
	if (value[0] == '\0')
		return ctl_text_fail(EX_USAGE, "--%s is empty", name);
	escaped = ctl_http_escape(slice_str(value));
	s->query = xasprintf("%s%c%s=%s", before == NULL ? "" : before,
	    before == NULL ? '?' : '&', name, escaped);
	free(escaped);
	free(before);
	return EX_OK;
}

static int
add_time(
    struct ctl_filters *s, const char *name, const char *value, int64_t *ticks)
{
	char text[CLOCK_TEXT_SIZE];

	if (value == NULL || value[0] == '\0')
		return add_text(s, name, value);
	if (!ctl_filters_parse_time(ticks, name, value))
		return EX_DATAERR;
	clock_print(text, *ticks);
	return add_text(s, name, text);
}

int
ctl_filters_read(struct ctl_filters *s, const struct ctl_args *args)
{
	int status;
	size_t i;

	*s = (struct ctl_filters){.since = -1, .until = -1};
	if ((status = add_text(s, "type", args->type)) != EX_OK ||
	    (status = add_time(s, "since", args->since, &s->since)) != EX_OK ||
	    (status = add_time(s, "until", args->until, &s->until)) != EX_OK ||
	    (status = add_text(s, "index", args->index)) != EX_OK)
		return status;
	if (s->until >= 0 && s->since > s->until)
		ctl_text_fail(0, "--since is later than --until");
	for (i = 0; i < args->contains.n && status == EX_OK; i++)
		status = add_text(s, "contains", args->contains.texts[i].p);
	for (i = 0; i < args->where.n && status == EX_OK; i++)
		status = add_text(s, "where", args->where.texts[i].p);
	return status;
}
