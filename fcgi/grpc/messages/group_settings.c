#include "config.h"

#include <stdio.h>

#include "fcgi/grpc/messages/group_settings.h"
#include "fcgi/grpc/messages/oneof.h"
#include "fcgi/server/request.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/groups.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/json/json.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"
#include "store/events/filter_json.h"
#include "store/events/protobuf.h"
#include "store/groups/task.h"
#include "store/read/source.h"

#define TICKS_PER_MS (CLOCK_TICKS_PER_S / 1000)

/* Always false, as a check that is not passed. */
static bool
reject(char why[GROUP_WHY_SIZE], const char *sentence)
{
	snprintf(why, GROUP_WHY_SIZE, "%s", sentence);
	return false;
}

/* Some clients send 2^63 or more to mean the end. */
static int64_t
place_of(uint64_t n)
{
	return n > INT64_MAX ? -1 : (int64_t)n;
}

static bool
read_stream(const Pb__StreamFrom *f, int64_t *start)
{
	switch (f->from_case) {
	case PB__STREAM_FROM__FROM_NUMBER:
		*start = place_of(f->number);
		return true;
	case PB__STREAM_FROM__FROM_START:
		*start = 0;
		return true;
	case PB__STREAM_FROM__FROM_END:
		*start = -1;
		return true;
	case PB__STREAM_FROM__FROM__NOT_SET:
	case ONEOF_PADDING(PB__STREAM_FROM__FROM):
		break;
	}
	return false;
}

/* A client's position P is that of our event P - 1, with which it begins. */
static bool
read_all(const Pb__GroupAllFrom *f, int64_t *start)
{
	switch (f->from_case) {
	case PB__GROUP_ALL_FROM__FROM_POSITION:
		*start = place_of(f->position->commit);
		if (*start > 0)
			*start = protobuf_to_position(
			    f->position->commit, f->position->prepare);
		return true;
	case PB__GROUP_ALL_FROM__FROM_START:
		*start = 0;
		return true;
	case PB__GROUP_ALL_FROM__FROM_END:
		*start = -1;
		return true;
	case PB__GROUP_ALL_FROM__FROM__NOT_SET:
	case ONEOF_PADDING(PB__GROUP_ALL_FROM__FROM):
		break;
	}
	return false;
}

static bool
read_start(const Pb__GroupOptions *o, int64_t *start)
{
	switch (o->feed_case) {
	case PB__GROUP_OPTIONS__FEED_STREAM:
		return read_stream(o->stream, start);
	case PB__GROUP_OPTIONS__FEED_ALL:
		return read_all(o->all, start);
	case PB__GROUP_OPTIONS__FEED__NOT_SET:
	case ONEOF_PADDING(PB__GROUP_OPTIONS__FEED):
		break;
	}
	*start = place_of(o->settings->old_number);
	return true;
}

/* What is not sent stays as it is. */
static void
read_times(const Pb__GroupSettings *s, int64_t *n)
{
	if (s->timeout_case == PB__GROUP_SETTINGS__TIMEOUT_TIMEOUT_MS)
		n[GROUP_TIMEOUT] = s->timeout_ms;
	else if (s->timeout_case == PB__GROUP_SETTINGS__TIMEOUT_TIMEOUT_TICKS)
		n[GROUP_TIMEOUT] = s->timeout_ticks / TICKS_PER_MS;
	if (s->stored_after_case ==
	    PB__GROUP_SETTINGS__STORED_AFTER_STORED_AFTER_MS)
		n[GROUP_CHECKPOINT_AFTER] = s->stored_after_ms;
	else if (s->stored_after_case ==
		 PB__GROUP_SETTINGS__STORED_AFTER_STORED_AFTER_TICKS)
		n[GROUP_CHECKPOINT_AFTER] =
		    s->stored_after_ticks / TICKS_PER_MS;
}

static void
read_numbers(const Pb__GroupSettings *s, int64_t *n)
{
	n[GROUP_RESOLVES_LINKS] = s->resolve_links != 0;
	n[GROUP_STATISTICS] = s->extra_statistics != 0;
	n[GROUP_RETRIES] = s->retries;
	n[GROUP_LIVE_BUFFER] = s->live_buffer;
	n[GROUP_BUFFER] = s->buffer;
	n[GROUP_BATCH] = s->batch;
	n[GROUP_CHECKPOINT_MIN] = s->stored_least;
	n[GROUP_CHECKPOINT_MAX] = s->stored_most;
	n[GROUP_CONSUMERS] = s->consumers;
}

/* As a regular expression: beginnings, of which one must be there. */
static void
print_prefixes(struct buf *b, const Pb__Expression *x)
{
	size_t i;

	buf_add_str(b, "^(");
	for (i = 0; i < x->n_prefixes; i++) {
		if (i > 0)
			buf_add_char(b, '|');
		filter_expression_quote(b, protobuf_text(x->prefixes[i]));
	}
	buf_add_char(b, ')');
}

/* Settings that have nothing but the filter, in HTTP's form. */
static void
print_filter(struct buf *b, const Pb__FilterOptions *f)
{
	bool is_of_type = f->subject_case == PB__FILTER_OPTIONS__SUBJECT_TYPE;
	const Pb__Expression *x = is_of_type ? f->type : f->stream;
	struct buf regex = {0};

	if (f->subject_case != PB__FILTER_OPTIONS__SUBJECT__NOT_SET &&
	    x->regex.len > 0)
		buf_add_slice(&regex, protobuf_text(x->regex));
	else if (f->subject_case != PB__FILTER_OPTIONS__SUBJECT__NOT_SET &&
		 x->n_prefixes > 0)
		print_prefixes(&regex, x);
	buf_add_str(b, "{\"filter\":{\"");
	buf_add_str(b, is_of_type ? "typeRegex" : "streamRegex");
	buf_add_str(b, "\":");
	json_quote(b, buf_slice(&regex));
	buf_add_str(b, "}}");
	buf_fini_part(&regex, b);
}

/* The defaults, and the filter if there is one. */
static bool
begin_settings(const Pb__GroupOptions *o, struct group_settings *s,
    char why[GROUP_WHY_SIZE])
{
	struct group_json t = {.json = slice("", 0)};
	struct buf json = {0};
	enum err e = ERR_NO_MEMORY;

	if (o->feed_case == PB__GROUP_OPTIONS__FEED_ALL &&
	    o->all->choice_case == PB__GROUP_ALL_FROM__CHOICE_FILTER)
		print_filter(&json, o->all->filter);
	t.json = buf_slice(&json);
	if (!buf_failed(&json))
		e = group_settings_parse(s, &t);
	buf_fini(&json);
	return e == ERR_OK || reject(why, t.why);
}

static bool
read_settings(const Pb__GroupOptions *o, struct group_settings *s,
    char why[GROUP_WHY_SIZE])
{
	if (o->settings == NULL)
		return reject(
		    why, "The request has no settings for the group.");
	if (!begin_settings(o, s, why))
		return false;
	read_times(o->settings, s->numbers);
	read_numbers(o->settings, s->numbers);
	return read_start(o, &s->numbers[GROUP_START]) ||
	       reject(
		   why, "The request does not specify where the group starts.");
}

/* A group would wait for ever for what $all cannot have. */
static bool
check_filter(struct request *r, const struct group_settings *s)
{
	char unused[PATTERN_WHY_SIZE];
	const char *why;
	struct filter f;
	enum err e;

	if (s->filter_len == 0 ||
	    !filter_json_read(&f, group_settings_filter(s), unused))
		return true;
	if (filter_check_indexes(&f, &why) != ERR_OK)
		fail_because(r, ERR_INVALID, why);
	else if (filter_user_index(&f).n > 0 &&
		 ((e = read_source(
		       r, &(struct source){.name = slice_str("$all"),
			      .who = r->who,
			      .filter = &f})) == ERR_NO_INDEX ||
		     e == ERR_INDEX_VALUE))
		fail_because(r, ERR_INVALID,
		    e == ERR_NO_INDEX
			? "There is no index with this name, or it is stopped."
			: "The values do not fit the index's fields.");
	filter_fini(&f);
	return r->failure.err == ERR_OK;
}

bool
group_settings_read(
    struct request *r, const Pb__GroupOptions *o, struct task *t)
{
	static const enum group_strategy by_number[] = {
	    [PB__GROUP_STRATEGY__TO_SINGLE] = GROUP_TO_SINGLE,
	    [PB__GROUP_STRATEGY__BY_TURNS] = GROUP_ROUND_ROBIN,
	    [PB__GROUP_STRATEGY__PINNED] = GROUP_PINNED};
	char why[GROUP_WHY_SIZE];
	unsigned int n;

	if (!read_settings(o, &t->settings, why))
		return fail_because(r, ERR_INVALID, why);
	n = (unsigned int)o->settings->old_strategy;
	t->settings.strategy =
	    n < ARRAY_SIZE(by_number) ? by_number[n] : GROUP_STRATEGIES;
	return check_filter(r, &t->settings) &&
	       groups_check_settings(
		   r, t, protobuf_text(o->settings->strategy));
}
