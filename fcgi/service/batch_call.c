#include "config.h"

#include <poll.h>

#include "fcgi/server/callers.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/batch_call.h"
#include "store/base/clock.h"
#include "store/base/conf.h"

/* Before other calls have their turn. */
#define TURN_MS 50

/* Of a message beside its events. */
#define FRAME_BYTES ((size_t)64 << 10)

static void
end_batch(struct request *r)
{
	struct batching *b = r->dialogue.state;

	batching_free(&b);
}

/* Take what the client has said, as long as there is room for it. */
static enum dialogue_heard
hear_appends(struct request *r, struct batching *b)
{
	size_t most = r->server->conf->max_body_bytes + FRAME_BYTES;
	enum dialogue_heard heard = DIALOGUE_SILENCE;
	struct slice message;
	bool is_taken = true;

	while (is_taken && batching_has_room(b) &&
	       (heard = dialogue_hear(r, most, &message)) == DIALOGUE_MESSAGE)
		is_taken = batching_take(b, r, message);
	batching_submit(b);
	return is_taken ? heard : DIALOGUE_REFUSED;
}

/* Wait until there are answers, or the client says more and may. */
static void
await_news(struct request *r, struct batching *b, bool hears)
{
	struct pollfd p[] = {
	    {batching_fd(b), POLLIN, 0}, {r->fcgx.ipcFd, POLLIN, 0}};

	poll(p, hears && batching_has_room(b) ? 2 : 1, -1);
}

/* Send the answers that there are.  False: there is no room for more. */
static bool
send_answers(struct request *r, struct batching *b)
{
	size_t n = batching_count(b);

	batching_answer(b, r);
	callers_move(r, n - batching_count(b), 0);
	return r->reply.body.n == 0 || pieces_send(r);
}

/*
 * The call ends; what is under way is answered before.  The sentence of a
 * refusal stands in the body meanwhile, and is no message.
 */
static void
answer_last(struct request *r, struct batching *b)
{
	struct buf why = r->reply.body;

	r->reply.body = (struct buf){.limit = why.limit};
	while (batching_count(b) > 0) {
		batching_submit(b);
		await_news(r, b, false);
		send_answers(r, b);
	}
	buf_fini(&r->reply.body);
	r->reply.body = why;
}

static void
say_good_bye(struct request *r)
{
	reply_refuse_why(&r->reply, 503, "Server Is Not Ready",
	    "The node is restarting. It is safe to retry any append that got "
	    "no response.");
}

static void
serve_batch(struct request *r)
{
	struct batching *b = r->dialogue.state;
	int64_t end = clock_mono_ms() + TURN_MS;
	enum dialogue_heard heard;
	bool has_room = true;

	do {
		heard = hear_appends(r, b);
		if (heard == DIALOGUE_OVER || heard == DIALOGUE_REFUSED) {
			answer_last(r, b);
			return;
		}
		if (batching_count(b) > 0) {
			await_news(r, b, true);
			has_room = send_answers(r, b);
		}
	} while (has_room && batching_count(b) > 0 && clock_mono_ms() < end);
	r->wait.gives_way = has_room && batching_count(b) > 0;
	if (dialogue_wait(r, INT64_MAX))
		return;
	answer_last(r, b);
	say_good_bye(r);
}

void
batch_call_serve(struct request *r, const struct batch_voice *voice)
{
	struct batching *b;

	if (r->dialogue.is_open) {
		serve_batch(r);
		return;
	}
	b = batching_new(r->server, voice);
	if (!dialogue_begin(r, b, end_batch)) {
		batching_free(&b);
		return;
	}
	callers_begin(r, &(struct clients_about){.kind = CLIENTS_APPENDS});
	if (!dialogue_wait(r, INT64_MAX))
		say_good_bye(r);
}
