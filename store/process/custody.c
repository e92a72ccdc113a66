#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease.h"
#include "lib/files/lease_guard.h"
#include "lib/files/temporary_record.h"
#include "lib/logging/log.h"
#include "store/process/custody.h"
#include "store/process/watchdog.h"

/*
 * Bytes of agent.lock.  Versions before 0.5 take 1 or 3 for "ready".  They keep
 * no undo log, so they must not share an environment with this one.
 */
#define BYTE_ALIVE  0
#define BYTE_OFFICE 2
#define BYTE_READY  4

/*
 * A slot: mark 4 | pid 4 | since 8 | program 24 | trouble 1 | rests 1 | - 6 |
 * pid namespace 8, which versions before 0.5 leave zero | - 8
 */
#define SLOT_SIZE       64
#define SLOT_MARK       0x72696c6cu
#define SLOT_PROGRAM_AT 16
#define SLOT_TROUBLE_AT 40
#define SLOT_RESTS_AT   41
#define SLOT_PID_NS_AT  48

/* Trouble. */
#define BROKEN     1 /* all that older versions report */
#define TO_BE_ANEW 2 /* others can go on */

/* Behind these bytes and slots, in agent.lock and workers: see watchdog.h. */
#define BEATS_AT 65536

#define SEIZE_STEP_MS 5
#define SURVIVORS_MS  60

/* At most so much of the time between two looks at who is inside counts. */
#define SEIZE_LOOK_MS 20

/* After so long an agent's parent should have ended it. */
#define FORSAKEN_MS (WATCHDOG_TIMEOUT_MS * 3 / 2)

struct custody {
	char *dir;
	struct lease *lease;
	int agent_fd;
	int env_fd;
	int workers_fd;
	int slot; /* ours, or -1 */
	struct watchdog *beat;
	struct watchdog_probe agent, workers[CUSTODY_SLOTS];
};

static enum err
try_lock(int fd, short type, off_t at, off_t n)
{
	struct flock l = files_range(type, at, n);

	if (fcntl(fd, F_OFD_SETLK, &l) == 0)
		return ERR_OK;
	return errno == EAGAIN || errno == EACCES ? ERR_TAKEN : ERR_IO;
}

static void
unlock(int fd, off_t at, off_t n)
{
	struct flock l = files_range(F_UNLCK, at, n);

	if (fcntl(fd, F_OFD_SETLK, &l) != 0)
		log_error("custody", "unlocking: %s", strerror(errno));
}

/* Whether another open file holds an exclusive lock there. */
static bool
is_locked(int fd, off_t at, off_t n)
{
	struct flock l = files_range(F_RDLCK, at, n);

	if (fcntl(fd, F_OFD_GETLK, &l) != 0)
		return false;
	return l.l_type != F_UNLCK;
}

enum err
custody_open(struct custody **out, const char *dir)
{
	struct custody *c = xcalloc(1, sizeof(*c));
	int saved;

	c->dir = xstrdup(dir);
	c->slot = -1;
	c->agent_fd = files_open(dir, DATA_AGENT_LOCK);
	c->env_fd = files_open(dir, DATA_ENV_LOCK);
	c->workers_fd = files_open(dir, DATA_WORKERS);
	*out = c;
	if (c->agent_fd >= 0 && c->env_fd >= 0 && c->workers_fd >= 0)
		return ERR_OK;
	saved = errno;
	custody_close(out);
	errno = saved;
	return ERR_IO;
}

void
custody_close(struct custody **cp)
{
	struct custody *c = *cp;

	if (c == NULL)
		return;
	if (c->slot >= 0)
		custody_leave(c);
	watchdog_stop(&c->beat);
	lease_release(&c->lease);
	if (c->agent_fd >= 0)
		close(c->agent_fd);
	if (c->env_fd >= 0)
		close(c->env_fd);
	if (c->workers_fd >= 0)
		close(c->workers_fd);
	free(c->dir);
	free(c);
	*cp = NULL;
}

enum err
custody_claim(struct custody *c)
{
	enum err e;

	if ((errno = temporary_record_end(c->dir)) != 0)
		return ERR_IO;
	e = try_lock(c->agent_fd, F_WRLCK, BYTE_ALIVE, 1);
	if (e == ERR_OK && c->lease == NULL &&
	    (e = lease_hold(&c->lease, c->dir)) != ERR_OK)
		unlock(c->agent_fd, BYTE_ALIVE, 1);
	return e;
}

/* The last agent lives on for a moment when its parent was killed. */
enum err
custody_take_office(struct custody *c)
{
	enum err e;

	while (
	    (e = try_lock(c->agent_fd, F_WRLCK, BYTE_OFFICE, 1)) == ERR_TAKEN)
		clock_sleep_ms(SEIZE_STEP_MS);
	if (e != ERR_OK)
		return e;
	return watchdog_start(&c->beat, c->agent_fd, BEATS_AT);
}

bool
custody_agent_stands_still(struct custody *c)
{
	uint64_t mark = watchdog_read(c->agent_fd, BEATS_AT);
	int64_t ms = watchdog_stall_ms(&c->agent, mark, clock_mono_ms());

	if (c->slot < 0)
		return ms >= WATCHDOG_TIMEOUT_MS;
	/* An agent of an older version has no watchdog. */
	return mark != 0 && ms >= FORSAKEN_MS;
}

static off_t
slot_at(int slot)
{
	return (off_t)slot * SLOT_SIZE;
}

/* False when the slot is empty or was never written. */
static bool
slot_read(struct custody *c, int slot, struct custody_member *m)
{
	unsigned char raw[SLOT_SIZE];

	if (pread(c->workers_fd, raw, sizeof(raw), slot_at(slot)) !=
	    (ssize_t)sizeof(raw))
		return false;
	if (be_get32(raw) != SLOT_MARK)
		return false;
	m->pid = (pid_t)be_get32(raw + 4);
	m->pid_namespace = be_get64(raw + SLOT_PID_NS_AT);
	m->since = (int64_t)be_get64(raw + 8);
	memcpy(m->program, raw + SLOT_PROGRAM_AT, sizeof(m->program));
	m->program[sizeof(m->program) - 1] = '\0';
	m->in_trouble = raw[SLOT_TROUBLE_AT] != 0;
	m->is_broken = raw[SLOT_TROUBLE_AT] == BROKEN;
	m->rests = raw[SLOT_RESTS_AT] != 0;
	m->alive = slot == c->slot ||
		   is_locked(c->workers_fd, slot_at(slot), SLOT_SIZE);
	return true;
}

/* 0: unknown. */
static uint64_t
own_pid_namespace(void)
{
	struct stat st;

	return stat("/proc/self/ns/pid", &st) == 0 ? st.st_ino : 0;
}

static enum err
slot_mark(struct custody *c, int slot, const char *program)
{
	unsigned char raw[SLOT_SIZE] = {0};

	if (program != NULL) {
		be_put32(raw, SLOT_MARK);
		be_put32(raw + 4, (uint32_t)getpid());
		be_put64(raw + SLOT_PID_NS_AT, own_pid_namespace());
		be_put64(raw + 8, (uint64_t)clock_now_ticks());
		memcpy(raw + SLOT_PROGRAM_AT, program,
		    strnlen(program,
			sizeof(((struct custody_member *)0)->program) - 1));
	}
	lease_check();
	if (pwrite(c->workers_fd, raw, sizeof(raw), slot_at(slot)) !=
	    (ssize_t)sizeof(raw))
		return ERR_IO;
	return ERR_OK;
}

unsigned int
custody_members(
    struct custody *c, struct custody_member *members, unsigned int n)
{
	unsigned int found = 0;
	int slot;

	for (slot = 0; slot < CUSTODY_SLOTS && found < n; slot++)
		if (slot_read(c, slot, &members[found]))
			found++;
	return found;
}

/*
 * A process that leaves cleanly wipes its mark before its lock goes, so a
 * slot found unlocked is read once more before it counts as dead.
 */
static bool
slot_is_dead(struct custody *c, int slot)
{
	struct custody_member m;

	if (!slot_read(c, slot, &m) || m.alive)
		return false;
	return slot_read(c, slot, &m) && !m.alive;
}

static off_t
beats_of(int slot)
{
	return BEATS_AT + (off_t)slot * WATCHDOG_BYTES;
}

/* A worker of an older version has no watchdog. */
static bool
slot_stands_still(struct custody *c, int slot, const struct custody_member *m)
{
	uint64_t mark = watchdog_read(c->workers_fd, beats_of(slot));
	int64_t ms =
	    watchdog_stall_ms(&c->workers[slot], mark, clock_mono_ms());

	return mark != 0 && m->alive && ms >= WATCHDOG_TIMEOUT_MS;
}

unsigned int
custody_casualties(struct custody *c)
{
	struct custody_member m;
	unsigned int n = 0;
	bool is_still;
	int slot;

	for (slot = 0; slot < CUSTODY_SLOTS; slot++) {
		if (slot_is_dead(c, slot)) {
			n++;
		} else if (slot_read(c, slot, &m)) {
			is_still = slot_stands_still(c, slot, &m);
			n += m.in_trouble || is_still;
			if (is_still)
				log_warn("custody",
				    "%s pid=%ld is not making progress",
				    m.program, (long)m.pid);
		}
	}
	return n;
}

/* Set a byte of our slot. */
static void
set_byte(struct custody *c, off_t at, unsigned char byte)
{
	lease_check();
	if (c->slot >= 0 &&
	    pwrite(c->workers_fd, &byte, 1, slot_at(c->slot) + at) != 1)
		log_error("custody", "reporting: %s", strerror(errno));
}

void
custody_report(struct custody *c, bool is_broken)
{
	set_byte(c, SLOT_TROUBLE_AT, is_broken ? BROKEN : TO_BE_ANEW);
}

void
custody_rest(struct custody *c)
{
	set_byte(c, SLOT_RESTS_AT, 1);
}

bool
custody_others_work(struct custody *c)
{
	struct custody_member m;
	bool works = false;
	int slot;

	for (slot = 0; slot < CUSTODY_SLOTS; slot++) {
		if (slot == c->slot || !slot_read(c, slot, &m))
			continue;
		if (m.is_broken || slot_is_dead(c, slot) ||
		    slot_stands_still(c, slot, &m))
			return false;
		works = works || !m.rests;
	}
	return works;
}

void
custody_await_survivors(struct custody *c)
{
	const int64_t deadline = clock_mono_ms() + SURVIVORS_MS;
	struct custody_member m;
	int slot;

	for (slot = 0; slot < CUSTODY_SLOTS; slot++)
		while (slot_read(c, slot, &m) && m.alive && !m.rests &&
		       !m.is_broken && clock_mono_ms() < deadline)
			clock_sleep_ms(1);
}

/* Then the member's pid is that of some unrelated process here. */
static bool
is_in_other_container(const struct custody_member *m)
{
	const uint64_t own = own_pid_namespace();

	return own != 0 && m->pid_namespace != 0 && m->pid_namespace != own;
}

static void
kill_members(struct custody *c, bool spares_who_rests)
{
	struct custody_member m;
	int slot;

	for (slot = 0; slot < CUSTODY_SLOTS; slot++) {
		if (!slot_read(c, slot, &m) || !m.alive ||
		    (m.rests && spares_who_rests))
			continue;
		if (is_in_other_container(&m)) {
			log_warn("custody",
			    "%s pid=%ld in another container did not detach "
			    "from the store; stop it there",
			    m.program, (long)m.pid);
			continue;
		}
		if (m.pid <= 1 || m.pid == getpid())
			continue;
		log_warn("custody",
		    "pid=%ld did not detach from the store, killing it",
		    (long)m.pid);
		kill(m.pid, SIGKILL);
	}
}

enum err
custody_seize(struct custody *c, int64_t grace_ms)
{
	int64_t now, last = clock_mono_ms(), left_ms = grace_ms;
	bool is_first = true;
	enum err e;
	int slot;

	while ((e = try_lock(c->env_fd, F_WRLCK, 0, 0)) == ERR_TAKEN) {
		now = clock_mono_ms();
		left_ms -=
		    now - last < SEIZE_LOOK_MS ? now - last : SEIZE_LOOK_MS;
		last = now;
		if (left_ms <= 0) {
			kill_members(c, is_first);
			is_first = false;
			left_ms = grace_ms;
		}
		clock_sleep_ms(SEIZE_STEP_MS);
	}
	for (slot = 0; e == ERR_OK && slot < CUSTODY_SLOTS; slot++)
		if (slot_is_dead(c, slot) && slot_mark(c, slot, NULL) != ERR_OK)
			log_error(
			    "custody", "clearing a slot: %s", strerror(errno));
	return e;
}

enum err
custody_admit(struct custody *c)
{
	struct flock l = files_range(F_WRLCK, BYTE_READY, 1);

	/* Waiting: a worker's await_dismissal() may hold it for an instant. */
	while (fcntl(c->agent_fd, F_OFD_SETLKW, &l) != 0)
		if (errno != EINTR)
			return ERR_IO;
	return try_lock(c->env_fd, F_RDLCK, 0, 0);
}

void
custody_dismiss(struct custody *c)
{
	unlock(c->agent_fd, BYTE_READY, 1);
}

/* Lock a slot that is neither locked nor marked; -1 when there is none. */
static int
take_slot(struct custody *c)
{
	struct custody_member m;
	int slot;

	for (slot = 0; slot < CUSTODY_SLOTS; slot++) {
		if (try_lock(c->workers_fd, F_WRLCK, slot_at(slot),
			SLOT_SIZE) != ERR_OK)
			continue;
		if (!slot_read(c, slot, &m))
			return slot;
		unlock(c->workers_fd, slot_at(slot), SLOT_SIZE);
	}
	return -1;
}

enum err
custody_enter(struct custody *c, const char *program)
{
	enum err e;

	assert(c->slot < 0);
	if (!custody_vouched(c) || custody_casualties(c) > 0)
		return ERR_UNAVAILABLE;
	lease_join(c->dir);
	if ((c->slot = take_slot(c)) < 0)
		return ERR_BUSY;
	e = watchdog_start(&c->beat, c->workers_fd, beats_of(c->slot));
	if (e == ERR_OK)
		e = slot_mark(c, c->slot, program);
	if (e == ERR_OK)
		e = try_lock(c->env_fd, F_RDLCK, 0, 0);
	/* Only now is it certain that no recovery can begin. */
	if (e == ERR_OK && custody_vouched(c))
		return ERR_OK;
	custody_leave(c);
	return e == ERR_OK || e == ERR_TAKEN ? ERR_UNAVAILABLE : e;
}

void
custody_leave(struct custody *c)
{
	int slot = c->slot;

	if (slot < 0)
		return;
	unlock(c->env_fd, 0, 0);
	/* The mark goes before the lock: see slot_is_dead(). */
	if (slot_mark(c, slot, NULL) != ERR_OK)
		log_error("custody", "leaving: %s", strerror(errno));
	watchdog_stop(&c->beat);
	c->slot = -1;
	unlock(c->workers_fd, slot_at(slot), SLOT_SIZE);
}

bool
custody_vouched(struct custody *c)
{
	return is_locked(c->agent_fd, BYTE_READY, 1);
}

void
custody_await_dismissal(struct custody *c)
{
	struct flock l = files_range(F_RDLCK, BYTE_READY, 1);

	assert(c->slot >= 0);
	if (fcntl(c->agent_fd, F_OFD_SETLKW, &l) == 0)
		unlock(c->agent_fd, BYTE_READY, 1);
}

bool
custody_agent_in_office(struct custody *c)
{
	return is_locked(c->agent_fd, BYTE_OFFICE, 1);
}

bool
custody_agent_alive(struct custody *c)
{
	return is_locked(c->agent_fd, BYTE_ALIVE, 1);
}

bool
custody_agent_alive_in(const char *dir)
{
	char *path = xasprintf("%s/" DATA_AGENT_LOCK, dir);
	const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	const bool is_alive = fd >= 0 && is_locked(fd, BYTE_ALIVE, 1);

	if (fd >= 0)
		close(fd);
	free(path);
	return is_alive;
}
