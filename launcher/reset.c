#include "config.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "launcher/child.h"
#include "launcher/console.h"
#include "launcher/health.h"
#include "launcher/reset.h"
#include "launcher/temporary_folder.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/temporary_record.h"
#include "lib/net/node_socket.h"
#include "store/process/ipc/reset_link.h"

#define LEAVE_MS 2000 /* after which a worker is killed */

enum { KILLED_AGENT, KILLED_CONNECTOR, KILLED_PROJECTOR };

/* These belong to the processes that stay. */
static const char *const kept[] = {DATA_RUN_FOLDER, DATA_CERTIFICATES,
    DATA_LEASE, DATA_SOCKETS, DATA_RECENT_LOG, DATA_RESET_SOCKET,
    DATA_PROJECTOR_SOCKET, DATA_PROJECTOR_SOCKET ".new", TEMPORARY_RECORD,
    NULL};

void
reset_init(struct reset *r)
{
	r->listener = -1;
	if (!plan_can_reset(r->plan))
		return;
	r->listener = node_socket_listen(
	    r->plan->store, DATA_RESET_SOCKET, SOCK_NONBLOCK);
	if (r->listener < 0)
		console_die("cannot listen in %s: %s", r->plan->store,
		    strerror(-r->listener));
}

static bool
send_word(int fd, char word)
{
	return unix_socket_send(fd, slice(&word, 1));
}

static void
drop_asker(struct reset_asker *a)
{
	close(a->client);
	close(a->link);
	free(a->reply);
}

static void
add_asker(struct reset *r, int link, int client)
{
	struct reset_asker a = {link, client, xmalloc(RESET_MAX_REPLY), 0};
	const ssize_t n = recv(link, a.reply, RESET_MAX_REPLY, MSG_WAITALL);

	a.n = n > 0 ? (size_t)n : 0;
	if (a.n > 0 && a.n < RESET_MAX_REPLY && r->naskers < RESET_MAX_ASKERS &&
	    send_word(link, RESET_ASK))
		r->askers[r->naskers++] = a;
	else
		drop_asker(&a);
}

/* A peer sends all that it has to say right after it has connected. */
static void
take_connection(struct reset *r, int fd)
{
	const struct timeval patience = {.tv_sec = 2};
	struct ucred peer = {0};
	socklen_t size = sizeof(peer);
	pid_t group;
	int client;

	getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size);
	group = peer.pid > 0 ? getpgid(peer.pid) : -1;
	if (group != r->lighttpd->pid && group != r->agent->pid) {
		close(fd);
		return;
	}
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	if ((client = unix_socket_receive_fd(fd)) >= 0)
		add_asker(r, fd, client);
	else if (r->nmembers < RESET_MAX_MEMBERS)
		r->members[r->nmembers++] = (struct reset_member){.fd = fd,
		    .pid = peer.pid,
		    .is_worker = group == r->lighttpd->pid};
	else
		close(fd);
}

static void
drop_ended_members(struct reset *r)
{
	struct pollfd end = {.events = POLLRDHUP};
	int i;

	for (i = r->nmembers - 1; i >= 0; i--) {
		end.fd = r->members[i].fd;
		if (poll(&end, 1, 0) <= 0)
			continue;
		close(end.fd);
		r->members[i] = r->members[--r->nmembers];
	}
}

static void
admit_members(struct reset *r)
{
	struct reset_member *m;

	for (m = r->members; m < r->members + r->nmembers; m++)
		if (!m->has_entered)
			m->has_entered = send_word(m->fd, r->plan->is_insecure
							      ? RESET_ENTER_OPEN
							      : RESET_ENTER);
}

bool
reset_has_workers(const struct reset *r)
{
	int i, n = 0;

	for (i = 0; i < r->nmembers; i++)
		n += r->members[i].is_worker && r->members[i].has_entered;
	return r->listener < 0 ||
	       (r->step != RESET_ENDING && n >= r->plan->workers);
}

bool
reset_has_dying(struct reset *r)
{
	bool has = false;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(r->killed); i++)
		if (r->killed[i] != 0 && kill(-r->killed[i], 0) == 0)
			has = true;
		else
			r->killed[i] = 0;
	return has;
}

static void
kill_projector_if_awake(struct reset *r)
{
	if (access(RESET_PROJECTOR_WOKE, F_OK) == 0 && r->projector->pid != 0)
		r->killed[KILLED_PROJECTOR] = child_discard(r->projector);
}

/* The gateway would resume the subscriptions of TCP clients in the new store.
 */
static void
begin_ending(struct reset *r)
{
	const struct reset_member *m;

	r->step = RESET_ENDING;
	r->begun_ms = clock_mono_ms();
	child_signal(r->gateway, SIGUSR1);
	kill_projector_if_awake(r);
	r->killed[KILLED_CONNECTOR] = child_discard(r->connector);
	for (m = r->members; m < r->members + r->nmembers; m++)
		if (m->is_worker && m->has_entered)
			send_word(m->fd, RESET_LEAVE);
	r->must_replace_agent = true;
}

/* Leaving workers need it to check the credentials of further resets. */
static void
replace_agent_after_workers(struct reset *r)
{
	const struct reset_member *m;

	if (!r->must_replace_agent)
		return;
	for (m = r->members; m < r->members + r->nmembers; m++)
		if (m->is_worker && m->has_entered)
			return;
	r->must_replace_agent = false;
	r->killed[KILLED_AGENT] = child_discard(r->agent);
	child_start(r->agent);
}

/* A projector that wakes after the last worker has gone reads only the new
 * store. */
static bool
have_all_ended(struct reset *r)
{
	const struct reset_member *m;
	bool have = true;

	replace_agent_after_workers(r);
	for (m = r->members; m < r->members + r->nmembers; m++) {
		have = have && !m->has_entered;
		if (m->is_worker && m->has_entered &&
		    clock_mono_ms() - r->begun_ms > LEAVE_MS)
			kill(m->pid, SIGKILL);
	}
	kill_projector_if_awake(r);
	return !reset_has_dying(r) && have;
}

/* With the key goes the right of any request that a sidecar has left behind. */
static bool
empty_store(struct reset *r)
{
	if (!temporary_folder_empty(r->plan->store, kept) ||
	    temporary_record_write(r->plan->store) != 0) {
		console_error(
		    "cannot empty %s for a reset; stopping", r->plan->store);
		return false;
	}
	if (r->projector->pid == 0)
		disposal_remove(RESET_PROJECTOR_WOKE, PERMIT_NONE);
	r->nserved = r->naskers;
	r->step = RESET_STARTING;
	return true;
}

static void
reply_to_served(struct reset *r)
{
	struct reset_asker *a;

	console_print("the store was reset in %lld ms",
	    (long long)(clock_mono_ms() - r->begun_ms));
	for (a = r->askers; a < r->askers + r->nserved; a++) {
		send(a->client, a->reply, a->n, MSG_DONTWAIT | MSG_NOSIGNAL);
		drop_asker(a);
	}
	r->naskers -= r->nserved;
	memmove(r->askers, a, (size_t)r->naskers * sizeof(*a));
	r->nserved = 0;
	r->step = RESET_IDLE;
}

bool
reset_advance(struct reset *r)
{
	int fd;

	if (r->listener < 0)
		return true;
	drop_ended_members(r);
	while ((fd = accept4(r->listener, NULL, NULL, SOCK_CLOEXEC)) >= 0)
		take_connection(r, fd);
	if (r->step == RESET_STARTING && reset_has_workers(r) &&
	    health_takes_appends(r->plan->web_socket, r->plan->store))
		reply_to_served(r);
	if (r->step == RESET_IDLE && r->naskers > 0)
		begin_ending(r);
	if (r->step == RESET_ENDING && have_all_ended(r) && !empty_store(r))
		return false;
	if (r->step != RESET_ENDING)
		admit_members(r);
	return true;
}

void
reset_fini(struct reset *r)
{
	if (r->listener >= 0)
		close(r->listener);
	while (r->nmembers > 0)
		close(r->members[--r->nmembers].fd);
	while (r->naskers > 0)
		drop_asker(&r->askers[--r->naskers]);
	r->listener = -1;
	r->step = RESET_IDLE;
}
