#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "lib/clock.h"
#include "migrate/comparison/comparer.h"
#include "migrate/comparison/progress.h"
#include "store/bdb/tables/switchover.h"

#define FORMAT 1

/* The rest of the document has two cursors, a name, and some numbers. */
#define FINDINGS_BYTES (SWITCHOVER_MAX_DOCUMENT_BYTES * 3 / 4)

#define GENTLE_DELAY_MS 10000 /* after a start */

static json_t *
make_difference(const struct difference *d)
{
	return json_pack(
	    "[iIb]", (int)d->kind, (json_int_t)d->number, d->is_apart);
}

static bool
read_difference(struct difference *d, json_t *value)
{
	json_int_t number;
	int kind, is_apart;

	if (json_unpack(value, "[iIb]", &kind, &number, &is_apart) != 0 ||
	    kind < 0 || kind >= DIFFERENCE_KINDS)
		return false;
	*d = (struct difference){(enum difference_kind)kind, number, is_apart};
	return true;
}

static json_t *
make_finding(const struct finding *f)
{
	const struct difference none = {.kind = DIFFERENCE_NONE};

	return json_pack("[s%oIibbIIo]", f->name.p, f->name.n,
	    make_difference(&f->logged), (json_int_t)f->events, (int)f->round,
	    f->is_suspect, f->is_output, (json_int_t)f->range.from,
	    (json_int_t)f->range.to,
	    make_difference(f->is_confirmed ? &f->verdict.difference : &none));
}

static bool
read_finding(struct findings *all, json_t *value)
{
	json_t *logged, *confirmed;
	json_int_t events, from, to;
	int round, is_suspect, is_output;
	struct finding *f;
	const char *name, *why;

	if (json_unpack(value, "[soIibbIIo]", &name, &logged, &events, &round,
		&is_suspect, &is_output, &from, &to, &confirmed) != 0 ||
	    strlen(name) > STREAM_MAX_META_NAME ||
	    (is_suspect && (strlen(name) > STREAM_MAX_NAME || from < 0 ||
			       !name_check(slice_str(name), &why))) ||
	    (f = findings_get(all, slice_str(name))) == NULL ||
	    !read_difference(&f->logged, logged) ||
	    !read_difference(&f->verdict.difference, confirmed))
		return false;
	f->events = (uint64_t)events;
	f->round = (unsigned int)round;
	f->is_suspect = is_suspect;
	f->is_output = is_output;
	f->range = (struct number_range){from, to};
	f->is_confirmed = f->verdict.difference.kind != DIFFERENCE_NONE;
	all->outputs += f->is_output;
	return true;
}

/* Adds those of projections' output, or the others.  False: not all fit. */
static bool
add_findings(
    json_t *list, const struct findings *all, bool of_output, size_t *bytes)
{
	json_t *item;
	size_t i;

	for (i = 0; i < all->n; i++) {
		if (all->all[i]->is_output != of_output)
			continue;
		if ((item = make_finding(all->all[i])) == NULL)
			return false;
		*bytes += json_dumpb(item, NULL, 0, JSON_COMPACT) + 1;
		if (*bytes > FINDINGS_BYTES) {
			json_decref(item);
			return false;
		}
		json_array_append_new(list, item);
	}
	return true;
}

static json_t *
make_sweep(const struct sweep *s)
{
	return json_pack("{s:s, s:I, s:I, s:I, s:I}", "cursor", s->safe.cursor,
	    "streams", (json_int_t)s->safe.streams, "position",
	    (json_int_t)s->position, "arrived", (json_int_t)s->arrived_end,
	    "end", (json_int_t)s->end);
}

/* False: it is too long. */
static bool
copy_text(char *out, size_t size, const char *text)
{
	return (size_t)snprintf(out, size, "%s", text) < size;
}

static bool
read_sweep(struct sweep *s, json_t *value)
{
	json_int_t streams, position, arrived, end;
	const char *cursor;

	if (json_unpack(value, "{s:s, s:I, s:I, s:I, s:I}", "cursor", &cursor,
		"streams", &streams, "position", &position, "arrived", &arrived,
		"end", &end) != 0 ||
	    !copy_text(s->place.cursor, sizeof(s->place.cursor), cursor))
		return false;
	s->place.streams = (uint64_t)streams;
	s->safe = s->next_safe = s->place;
	s->position = (uint64_t)position;
	s->arrived_end = (uint64_t)arrived;
	s->end = (uint64_t)end;
	return true;
}

static json_t *
make_anchor(const struct last_event *a)
{
	char id[GUID_TEXT_LEN + 1];

	guid_print(id, &a->id);
	return json_pack("[sIII]", id, (json_int_t)a->at.commit,
	    (json_int_t)a->at.prepare, (json_int_t)a->end);
}

static bool
read_anchor(struct last_event *a, json_t *value)
{
	json_int_t commit, prepare, end;
	const char *id;

	if (json_unpack(value, "[sIII]", &id, &commit, &prepare, &end) != 0)
		return false;
	a->at = (struct log_position){(uint64_t)commit, (uint64_t)prepare};
	a->end = (uint64_t)end;
	return guid_parse(&a->id, slice_str(id));
}

static json_t *
make_stage(const struct comparer *c)
{
	return json_pack("{s:i, s:b, s:o, s:s, s:I, s:s, s:I, s:i}", "stage",
	    (int)c->stage, "urgent", c->is_urgent, "review",
	    make_sweep(&c->review.sweep), "until", c->review.until, "streams",
	    (json_int_t)c->review.head_streams, "listed", c->listed, "workMs",
	    (json_int_t)c->work_ms, "round", (int)c->scope.findings.round);
}

/* Without one it rests, in a round that no finding has. */
static bool
read_stage(struct comparer *c, json_t *value)
{
	json_int_t streams, work_ms;
	const char *until, *listed;
	int stage, is_urgent, round;
	json_t *review;
	size_t i;

	if (value == NULL) {
		c->stage = STAGE_REST;
		c->is_urgent = false;
		for (i = 0; i < c->scope.findings.n; i++)
			c->scope.findings.all[i]->round = 0;
		return true;
	}
	if (json_unpack(value, "{s:i, s:b, s:o, s:s, s:I, s:s, s:I, s:i}",
		"stage", &stage, "urgent", &is_urgent, "review", &review,
		"until", &until, "streams", &streams, "listed", &listed,
		"workMs", &work_ms, "round", &round) != 0 ||
	    stage < 0 || stage >= COMPARER_STAGES)
		return false;
	c->stage = (enum comparer_stage)stage;
	c->is_urgent = is_urgent;
	c->review.head_streams = (uint64_t)streams;
	c->work_ms = work_ms;
	c->scope.findings.round = (unsigned int)round;
	return read_sweep(&c->review.sweep, review) &&
	       copy_text(c->review.until, sizeof(c->review.until), until) &&
	       copy_text(c->listed, sizeof(c->listed), listed);
}

json_t *
comparison_progress_make(
    const struct comparer *c, bool with_gentle, bool *is_whole)
{
	const struct scope *s = &c->scope;
	json_t *findings = json_array();
	size_t bytes = 0;
	bool has_output;

	*is_whole = add_findings(findings, &s->findings, false, &bytes);
	has_output = add_findings(findings, &s->findings, true, &bytes);
	return json_pack(
	    "{s:i, s:o, s:o, s:[II], s:I, s:I, s:b, s:b, s:o*, s:o}", "format",
	    FORMAT, "head", make_sweep(&c->head), "anchor",
	    make_anchor(&c->anchor), "began", (json_int_t)s->began_there,
	    (json_int_t)s->began_here, "streams", (json_int_t)c->streams_before,
	    "reviewMs", (json_int_t)c->last_work_ms, "needsReview",
	    s->needs_review || s->findings.is_incomplete || !*is_whole,
	    "lacksOutput", s->findings.lacks_output || !has_output, "work",
	    c->is_urgent || (with_gentle && c->stage != STAGE_REST)
		? make_stage(c)
		: NULL,
	    "findings", findings);
}

bool
comparison_progress_read(struct comparer *c, json_t *document)
{
	struct scope *s = &c->scope;
	json_int_t there, here, streams, review_ms;
	json_t *head, *anchor, *findings, *stage = NULL;
	int format, needs_review, lacks_output;
	size_t i;

	if (json_unpack(document,
		"{s:i, s:o, s:o, s:[II], s:I, s:I, s:b, s:b, s?o, s:o}",
		"format", &format, "head", &head, "anchor", &anchor, "began",
		&there, &here, "streams", &streams, "reviewMs", &review_ms,
		"needsReview", &needs_review, "lacksOutput", &lacks_output,
		"work", &stage, "findings", &findings) != 0 ||
	    format != FORMAT)
		return false;
	for (i = 0; i < json_array_size(findings); i++)
		if (!read_finding(&s->findings, json_array_get(findings, i)))
			return false;
	if (!read_sweep(&c->head, head) || !read_anchor(&c->anchor, anchor) ||
	    !read_stage(c, stage))
		return false;
	s->began_there = (uint64_t)there;
	s->began_here = (uint64_t)here;
	s->needs_review = needs_review;
	s->findings.lacks_output = lacks_output;
	s->suspects_metadata = c->stage != STAGE_CATCH_UP;
	c->streams_before = streams;
	c->last_work_ms = review_ms;
	c->resume_ms = clock_mono_ms() + GENTLE_DELAY_MS;
	return true;
}
