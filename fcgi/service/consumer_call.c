#include "config.h"

#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consumer_call.h"
#include "store/base/clock.h"

/* Before other calls have their turn. */
#define TURN_MS 50

/* It may have said something before it went. */
static void
end_consumer(struct request *r)
{
	struct consumer *c = r->dialogue.state;
	struct page *pg = page_new();
	struct slice message;

	while (dialogue_hear(r, CONSUMER_MOST, &message) == DIALOGUE_MESSAGE &&
	       consumer_hear(c, message, pg) == NULL)
		continue;
	page_free(&pg);
	callers_end(r);
	consumer_free(&c);
}

static enum dialogue_heard
hear_all(struct request *r, struct consumer *c)
{
	enum dialogue_heard heard = DIALOGUE_SILENCE;
	struct slice message;
	const char *why = NULL;

	while (why == NULL && !consumer_is_full(c) &&
	       (heard = dialogue_hear(r, CONSUMER_MOST, &message)) ==
		   DIALOGUE_MESSAGE)
		why = consumer_hear(c, message, r->page);
	if (why == NULL)
		return heard;
	reply_refuse_why(&r->reply, 400, "Bad Request", why);
	return DIALOGUE_REFUSED;
}

static void
say_good_bye(struct request *r)
{
	reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
	    "The node is restarting: subscribe again.");
}

static void
serve_consumer(struct request *r)
{
	struct consumer *c = r->dialogue.state;
	int64_t end = clock_mono_ms() + TURN_MS;
	enum dialogue_heard heard;
	bool has_room;

	if (!parking_may_wait(r)) {
		say_good_bye(r);
		return;
	}
	do {
		heard = hear_all(r, c);
		if (heard == DIALOGUE_REFUSED || heard == DIALOGUE_OVER ||
		    !consumer_serve(c, r))
			return;
		has_room = r->reply.body.n == 0 || pieces_send(r);
	} while (has_room && clock_mono_ms() < end &&
		 (heard == DIALOGUE_MESSAGE || consumer_deadline(c) == 0));
	r->wait.gives_way = has_room && consumer_deadline(c) == 0;
	if (!dialogue_wait(r, consumer_deadline(c)))
		say_good_bye(r);
}

void
consumer_call_serve(struct request *r, const struct consumer_voice *voice)
{
	struct consumer *c;

	if (!r->dialogue.is_open) {
		c = consumer_new(r->server, voice);
		if (!dialogue_begin(r, c, end_consumer)) {
			consumer_free(&c);
			return;
		}
	}
	serve_consumer(r);
}
