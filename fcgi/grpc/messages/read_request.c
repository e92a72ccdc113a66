#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "fcgi/grpc/messages/oneof.h"
#include "fcgi/grpc/messages/read_request.h"
#include "lib/alloc.h"
#include "store/events/filter_expression.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

/* Events between two checkpoints, if the client asks for the default. */
#define DEFAULT_WINDOW 32

#define MATCHES_NOTHING "^(?!)"

/* Always false, as a check that is not passed. */
static bool
reject(char why[READ_CALL_WHY], const char *sentence)
{
	snprintf(why, READ_CALL_WHY, "%s", sentence);
	return false;
}

static int64_t
place_of(uint64_t n)
{
	return n > INT64_MAX ? INT64_MAX : (int64_t)n;
}

/* Clients may write the end as the greatest number. */
static bool
is_end(const struct read_call *c, uint64_t n)
{
	return c->is_back ? n >= INT64_MAX : c->subscribes && n == UINT64_MAX;
}

/* A subscription starts after the number that it names, a read with it. */
static bool
read_stream(
    struct read_call *c, const Pb__StreamFrom *f, char why[READ_CALL_WHY])
{
	int64_t number;

	if (f->stream == NULL)
		return reject(why, "The stream name is empty.");
	c->stream = protobuf_text(f->stream->name);
	switch (f->from_case) {
	case PB__STREAM_FROM__FROM_NUMBER:
		number = place_of(f->number);
		c->at_end = is_end(c, f->number);
		c->from = number + (c->subscribes && number < INT64_MAX);
		return true;
	case PB__STREAM_FROM__FROM_START:
		return true;
	case PB__STREAM_FROM__FROM_END:
		c->at_end = true;
		return true;
	case PB__STREAM_FROM__FROM__NOT_SET:
	case ONEOF_PADDING(PB__STREAM_FROM__FROM):
		break;
	}
	return reject(
	    why, "The request does not specify where to start reading.");
}

/*
 * A client's position P is that of our event P - 1.  A subscription starts
 * after it, a read begins with it, and one that goes back begins below it.  But
 * a pair with a lower second half lies before that event: (P, P - 1) is where a
 * read by TCP continues, and KurrentDB gives out (P, 0), and such pairs for the
 * events of a transaction.
 */
static bool
read_all(struct read_call *c, const Pb__AllFrom *f, char why[READ_CALL_WHY])
{
	const Pb__Position *p = f->position;
	int64_t position;

	c->is_all = true;
	c->stream = slice_str("$all");
	switch (f->from_case) {
	case PB__ALL_FROM__FROM_POSITION:
		position = place_of(p->commit);
		c->at_end = is_end(c, p->commit);
		c->from =
		    protobuf_to_position(p->commit, p->prepare) - c->is_back;
		if (c->subscribes && p->prepare >= p->commit)
			c->from = position;
		return true;
	case PB__ALL_FROM__FROM_START:
		c->from = c->is_back ? -1 : 0;
		return true;
	case PB__ALL_FROM__FROM_END:
		c->at_end = true;
		return true;
	case PB__ALL_FROM__FROM__NOT_SET:
	case ONEOF_PADDING(PB__ALL_FROM__FROM):
		break;
	}
	return reject(
	    why, "The request does not specify where to start reading.");
}

/* In the page's memory; NULL: out of memory. */
static struct slice *
list_prefixes(const Pb__Expression *e, struct page *pg)
{
	struct slice *list;
	void *scratch;
	size_t i;

	if (page_alloc(pg, (e->n_prefixes + 1) * sizeof(*list), &scratch) !=
	    ERR_OK)
		return NULL;
	list = scratch;
	for (i = 0; i < e->n_prefixes; i++)
		list[i] = protobuf_text(e->prefixes[i]);
	return list;
}

static bool
read_filter(struct read_call *c, const Pb__FilterOptions *f, struct page *pg,
    char why[READ_CALL_WHY])
{
	bool is_of_type = f->subject_case == PB__FILTER_OPTIONS__SUBJECT_TYPE;
	const Pb__Expression *e = is_of_type ? f->type : f->stream;
	struct filter_expression x = {.by_type = is_of_type};

	if (f->subject_case == PB__FILTER_OPTIONS__SUBJECT__NOT_SET)
		return reject(why, "The filter must specify whether it "
				   "matches stream names or event types.");
	if (!c->is_all)
		return reject(
		    why, "A filter can only be used when reading $all.");
	x.regex = protobuf_text(e->regex);
	x.prefixes = list_prefixes(e, pg);
	x.nprefixes = e->n_prefixes;
	if (x.prefixes == NULL)
		return reject(why, "");
	if (x.regex.n == 0 && x.nprefixes == 0)
		x.regex = slice_str(MATCHES_NOTHING);
	c->window =
	    f->window_case == PB__FILTER_OPTIONS__WINDOW_MAX && f->max > 0
		? f->max
		: DEFAULT_WINDOW;
	if (f->checkpoint_windows > 0)
		c->window *= f->checkpoint_windows;
	return filter_expression_parse(&x, &c->filter, why);
}

static bool
read_extent(
    struct read_call *c, const Pb__ReadOptions *o, char why[READ_CALL_WHY])
{
	c->is_back = o->is_back;
	c->subscribes = o->extent_case == PB__READ_OPTIONS__EXTENT_SUBSCRIPTION;
	if (o->extent_case == PB__READ_OPTIONS__EXTENT_COUNT)
		c->count = o->count;
	else if (!c->subscribes)
		return reject(why, "The request must specify either a count "
				   "or a subscription.");
	return !(c->subscribes && c->is_back) ||
	       reject(why, "A subscription cannot read backward.");
}

static bool
read_options(struct read_call *c, const Pb__ReadOptions *o, struct page *pg,
    char why[READ_CALL_WHY])
{
	if (o == NULL)
		return reject(why, "The request has no options.");
	if (o->uuid_form == NULL)
		return reject(
		    why, "The request does not specify a UUID format.");
	c->guid_as_bits = o->uuid_form->form_case != PB__UUID_FORM__FORM_TEXT;
	c->resolve_links = o->resolve_links;
	c->wants_last = o->control != NULL && o->control->compatibility > 0;
	c->wants_flags = o->with_flags;
	if (!read_extent(c, o, why))
		return false;
	if (o->feed_case == PB__READ_OPTIONS__FEED__NOT_SET)
		return reject(why, "The request must name a stream or $all.");
	if (!(o->feed_case == PB__READ_OPTIONS__FEED_ALL
		    ? read_all(c, o->all, why)
		    : read_stream(c, o->stream, why)))
		return false;
	return o->choice_case != PB__READ_OPTIONS__CHOICE_FILTER ||
	       read_filter(c, o->filter, pg, why);
}

struct read_call *
read_call_new(struct slice message, struct page *pg, char why[READ_CALL_WHY])
{
	Pb__ReadRequest *m =
	    protobuf_read(&pb__read_request__descriptor, message, pg);
	struct read_call *c = xcalloc(1, sizeof(*c));
	bool is;

	is = m != NULL ? read_options(c, m->options, pg, why)
		       : reject(why, "The request is malformed.");
	c->checkpoint = c->counted = c->sent = c->at_end ? -1 : c->from - 1;
	if (is) {
		buf_add_slice(&c->name, c->stream);
		c->stream = buf_slice(&c->name);
		is = !buf_failed(&c->name) || reject(why, "");
	}
	if (!is)
		read_call_free(&c);
	return c;
}

void
read_call_free(struct read_call **cp)
{
	struct read_call *c = *cp;

	if (c == NULL)
		return;
	filter_fini(&c->filter);
	buf_fini(&c->name);
	free(c);
	*cp = NULL;
}
