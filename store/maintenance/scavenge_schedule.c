#include "config.h"

#include "lib/clock.h"
#include "lib/json/string.h"
#include "store/accounts/own_event.h"
#include "store/maintenance/scavenge_schedule.h"
#include "store/read/stream.h"

#define SCHEDULE_STREAM "$auto-scavenge-configuration"
#define STEPS_STREAM    "$auto-scavenges"

#define MAX_STEPS 256 /* read back, for the start of a cycle */

/* A cycle may start so late, as after a failover.  Later it is skipped. */
#define MAX_LATE_S 600

static const struct {
	const char *type, *time_member;
} steps[SCHEDULE_STEPS] = {
    [SCHEDULE_STARTED] = {"$cluster-scavenge-started", "startedAt"},
    [SCHEDULE_COMPLETED] = {"$cluster-scavenge-completed", "completedAt"},
    [SCHEDULE_PAUSING] = {"$pause-requested", "requestedAt"},
    [SCHEDULE_PAUSED] = {"$paused", "pausedAt"},
    [SCHEDULE_RESUMED] = {"$resumed", "resumedAt"},
};

static enum err
allow_absence(enum err e)
{
	return e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_NO_EVENT
		   ? ERR_OK
		   : e;
}

/* In the buf; empty: the data has no such string. */
static struct slice
read_text(struct buf *b, const struct event *ev, const char *member)
{
	struct json_value v;

	buf_reset(b);
	if (json_parse(&v, ev->data, NULL) &&
	    (v = json_member(v, member)).kind == JSON_KIND_STRING)
		json_unescape(b, v.text);
	return buf_slice(b);
}

static enum err
read_schedule(struct txn *tx, struct scavenge_schedule *a, struct page *pg)
{
	const struct event *ev;
	struct buf text = {0};
	struct stream s;
	const char *why;
	enum err e = stream_lookup(tx, slice_str(SCHEDULE_STREAM), &s);

	if (e != ERR_OK || (e = stream_event(tx, &s, s.last, pg)) != ERR_OK)
		return allow_absence(e);
	ev = &page_entry(pg, 0)->event;
	a->position = ev->position;
	if (!clock_parse(&a->changed, read_text(&text, ev, "updatedAt")))
		a->changed = ev->created;
	a->has_schedule =
	    cron_parse(&a->cron, read_text(&text, ev, "schedule"), &why);
	e = buf_error(&text);
	buf_fini(&text);
	return e;
}

/* SCHEDULE_STEPS: another of KurrentDB's events. */
static enum schedule_step
step_of(const struct event *ev)
{
	enum schedule_step step = 0;

	while (step < SCHEDULE_STEPS && !slice_is(ev->type, steps[step].type))
		step++;
	return step;
}

static enum err
read_steps(struct txn *tx, struct scavenge_schedule *a, struct page *pg)
{
	enum schedule_step step;
	const struct event *ev;
	struct stream s;
	bool is_newest = true;
	int64_t n;
	enum err e = stream_lookup(tx, slice_str(STEPS_STREAM), &s);

	if (e != ERR_OK)
		return allow_absence(e);
	a->version = s.last;
	for (n = s.last; n >= s.first && n > s.last - MAX_STEPS; n--) {
		page_reset(pg);
		if ((e = stream_event(tx, &s, n, pg)) != ERR_OK)
			break;
		ev = &page_entry(pg, 0)->event;
		if ((step = step_of(ev)) == SCHEDULE_STEPS)
			continue;
		if (is_newest) {
			a->step = step;
			if (ev->position > a->position)
				a->changed = ev->created;
		}
		is_newest = false;
		a->is_in_cycle = step == SCHEDULE_STARTED;
		if (a->is_in_cycle || step == SCHEDULE_COMPLETED)
			break;
	}
	return allow_absence(e);
}

enum err
scavenge_schedule_read(struct txn *tx, void *state)
{
	struct scavenge_schedule *a = state;
	struct page *pg = page_new();
	enum err e;

	*a = (struct scavenge_schedule){
	    .step = SCHEDULE_COMPLETED, .version = EXPECT_NO_STREAM};
	if ((e = read_schedule(tx, a, pg)) == ERR_OK)
		e = read_steps(tx, a, pg);
	page_free(&pg);
	return e;
}

int64_t
scavenge_schedule_delay(const struct scavenge_schedule *a, int64_t now)
{
	const int64_t now_s = now / CLOCK_TICKS_PER_S;
	int64_t after = a->changed / CLOCK_TICKS_PER_S, next;

	if (a->is_in_cycle)
		return 0;
	if (a->step == SCHEDULE_PAUSED)
		after = now_s;
	else if (after < now_s - MAX_LATE_S || after > now_s + MAX_LATE_S)
		after = now_s - MAX_LATE_S; /* also if a clock was wrong */
	if (!a->has_schedule || (next = cron_next(&a->cron, after)) < 0)
		return -1;
	return next <= now_s ? 0 : next * CLOCK_TICKS_PER_S - now;
}

enum err
scavenge_schedule_set(struct store *st, const struct cron *schedule)
{
	struct own_event ev = {.stream = slice_str(SCHEDULE_STREAM),
	    .expected = EXPECT_ANY,
	    .type = "$configuration-updated"};
	char now[CLOCK_TEXT_SIZE];
	struct buf data = {0};

	clock_print(now, clock_now_ticks());
	buf_add_str(&data, "{\"schedule\":\"");
	cron_print(&data, schedule);
	buf_printf(&data, "\",\"updatedAt\":\"%s\"}", now);
	return own_event_write_json(st, &ev, &data);
}

enum err
scavenge_schedule_record(struct store *st, const struct scavenge_schedule *a,
    enum schedule_step step)
{
	struct own_event ev = {.stream = slice_str(STEPS_STREAM),
	    .expected = a->version,
	    .type = steps[step].type};
	char now[CLOCK_TEXT_SIZE];
	struct buf data = {0};

	clock_print(now, clock_now_ticks());
	buf_printf(&data, "{\"%s\":\"%s\"}", steps[step].time_member, now);
	return own_event_write_json(st, &ev, &data);
}
