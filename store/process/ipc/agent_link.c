#include "config.h"

#include <stdlib.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/be.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/mutex.h"
#include "lib/net/node_socket.h"
#include "store/bdb/txn.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/ipc/channel.h"
#include "store/process/ipc/control.h"
#include "store/process/ipc/forward_msg.h"

#define MAX_IDLE     16   /* connections that are kept open */
#define TIMEOUT_MS   3000 /* for a small request */
#define BYTES_PER_MS 1024 /* the slowest that is waited for: tiny events */
#define SLACK_MS     1000 /* for the agent to say that it has given up */

/* The head of a proposal, and of its reply. */
#define AT_INDEX  1
#define AT_TERM   9
#define AT_DIGEST 17
#define AT_NUMBER 25
#define HEAD_SIZE 33

/* The index is the number on the wire. */
static const enum err outcomes[] = {
    ERR_NOT_ACKED, ERR_OK, ERR_NOT_MASTER, ERR_DEADLOCK};
#define OUTCOMES ARRAY_SIZE(outcomes)

/* A thread that waits for the agent's reply. */
struct reply_wait {
	int fd;
	LIST_ENTRY(reply_wait) link;
};

struct agent_link {
	const char *dir;
	struct mutex mutex;
	struct channel idle[MAX_IDLE];
	size_t nidle;
	LIST_HEAD(reply_waits, reply_wait) waits;
};

struct agent_link *
agent_link_new(const char *dir)
{
	struct agent_link *l = xcalloc(1, sizeof(*l));

	l->dir = dir;
	mutex_init(&l->mutex);
	return l;
}

void
agent_link_free(struct agent_link **lp)
{
	struct agent_link *l = *lp;

	while (l->nidle > 0)
		channel_close(&l->idle[--l->nidle]);
	mutex_fini(&l->mutex);
	free(l);
	*lp = NULL;
}

int64_t
agent_link_timeout(size_t bytes)
{
	return TIMEOUT_MS + (int64_t)(bytes / BYTES_PER_MS);
}

/* False: no agent listens. */
static bool
get_channel(struct agent_link *l, struct channel *c)
{
	*c = (struct channel){.fd = -1};
	mutex_lock(&l->mutex);
	while (c->fd < 0 && l->nidle > 0) {
		*c = l->idle[--l->nidle];
		if (!channel_is_idle(c))
			channel_close(c); /* that agent has exited */
	}
	mutex_unlock(&l->mutex);
	if (c->fd < 0)
		c->fd = node_socket_connect(
		    l->dir, DATA_CLUSTER_SOCKET, UNIX_SOCKET_NONBLOCKING);
	c->max_bytes = FORWARD_MSG_MAX;
	return c->fd >= 0;
}

static void
return_channel(struct agent_link *l, struct channel *c)
{
	mutex_lock(&l->mutex);
	if (l->nidle < MAX_IDLE)
		l->idle[l->nidle++] = *c;
	else
		channel_close(c);
	mutex_unlock(&l->mutex);
}

static enum err
await_reply(
    struct agent_link *l, struct channel *c, struct frame *f, int64_t deadline)
{
	struct reply_wait wait = {.fd = c->fd};
	enum err e;

	mutex_lock(&l->mutex);
	LIST_INSERT_HEAD(&l->waits, &wait, link);
	mutex_unlock(&l->mutex);
	e = channel_receive(c, f, deadline);
	mutex_lock(&l->mutex);
	LIST_REMOVE(&wait, link);
	mutex_unlock(&l->mutex);
	return e;
}

void
agent_link_interrupt(struct agent_link *l)
{
	const struct reply_wait *wait;

	mutex_lock(&l->mutex);
	LIST_FOREACH(wait, &l->waits, link)
	{
		shutdown(wait->fd, SHUT_RDWR);
	}
	mutex_unlock(&l->mutex);
}

/* The errors are those of agent_link_forward(). */
static enum err
call_agent(struct agent_link *l, struct frame request, struct buf *reply)
{
	const int64_t deadline =
	    clock_mono_ms() + agent_link_timeout(request.bytes.n) + SLACK_MS +
	    (request.kind == FRAME_FORWARD ? AGENT_LINK_MAX_DISTANCE_MS : 0);
	struct channel c;
	struct frame f;

	if (!get_channel(l, &c))
		return ERR_NO_MASTER;
	if (channel_send(&c, request, deadline) != ERR_OK) {
		channel_close(&c);
		return ERR_NO_MASTER; /* part of a frame has no effect */
	}
	if (await_reply(l, &c, &f, deadline) != ERR_OK) {
		channel_close(&c);
		return ERR_NOT_ACKED;
	}
	buf_add_slice(reply, f.bytes);
	channel_release(&c);
	return_channel(l, &c);
	if (f.kind == FRAME_REPLY)
		return buf_error(reply);
	return f.kind == FRAME_REFUSED ? ERR_NO_MASTER : ERR_NOT_ACKED;
}

enum err
agent_link_forward(
    struct agent_link *l, struct slice request, struct buf *reply)
{
	return call_agent(l, (struct frame){FRAME_FORWARD, request}, reply);
}

static void
add_proposal_head(
    struct buf *b, size_t code, struct log_point entry, uint64_t number)
{
	unsigned char raw[HEAD_SIZE] = {(unsigned char)code};

	be_put64(raw + AT_INDEX, entry.index);
	be_put64(raw + AT_TERM, entry.term);
	be_put64(raw + AT_DIGEST, entry.digest);
	be_put64(raw + AT_NUMBER, number);
	buf_add(b, raw, sizeof(raw));
}

static struct log_point
read_log_point(const unsigned char *head)
{
	return (struct log_point){be_get64(head + AT_INDEX),
	    be_get64(head + AT_TERM), be_get64(head + AT_DIGEST)};
}

static enum err
read_outcome(struct txn_proposal *p, const struct buf *reply)
{
	const unsigned char *raw = (const unsigned char *)reply->p;

	if (reply->n < HEAD_SIZE || raw[0] >= OUTCOMES ||
	    (reply->n > HEAD_SIZE && p->step != TXN_STEP_FETCH))
		return ERR_NOT_ACKED;
	p->entry = read_log_point(raw);
	p->commit_ms = (unsigned int)be_get64(raw + AT_NUMBER);
	if (reply->n > HEAD_SIZE)
		buf_add(&p->pending, raw + HEAD_SIZE, reply->n - HEAD_SIZE);
	return buf_failed(&p->pending) ? ERR_NOT_MASTER : outcomes[raw[0]];
}

enum err
agent_link_propose(void *link, struct txn_proposal *p)
{
	struct buf request = {0}, reply = {0};
	enum err e;

	add_proposal_head(&request, p->step + 1, p->entry, p->position);
	buf_add_slice(&request, p->rows);
	if ((e = buf_error(&request)) == ERR_OK) {
		e = call_agent(link,
		    (struct frame){FRAME_PROPOSE, buf_slice(&request)}, &reply);
		e = e == ERR_NO_MASTER ? ERR_NOT_MASTER
				       : read_outcome(p, &reply);
	}
	buf_fini(&request);
	buf_fini(&reply);
	return e;
}

bool
agent_link_read_proposal(struct txn_proposal *p, struct slice request)
{
	const unsigned char *raw = (const unsigned char *)request.p;

	if (request.n < HEAD_SIZE || raw[0] == 0 ||
	    raw[0] - 1 > TXN_STEP_CONFIRM)
		return false;
	*p = (struct txn_proposal){.step = (enum txn_step)(raw[0] - 1),
	    .entry = read_log_point(raw),
	    .position = be_get64(raw + AT_NUMBER),
	    .rows = slice_from(request, HEAD_SIZE)};
	return true;
}

void
agent_link_add_outcome(struct buf *reply, struct txn_proposal *p, enum err e)
{
	size_t code = OUTCOMES - 1;

	while (code > 0 && outcomes[code] != e)
		code--;
	add_proposal_head(reply, code, p->entry, p->commit_ms);
	if (e == ERR_OK)
		buf_add_slice(reply, buf_slice(&p->pending));
	buf_fini(&p->pending);
}
