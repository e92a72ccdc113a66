#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "cluster-agent/raft/term_and_vote.h"
#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/files/lease_guard.h"
#include "lib/guid.h"
#include "lib/logging/log.h"

#define SLOT_SIZE 4096 /* a block of its own for each */

#define AT_CHECKSUM   0
#define AT_WRITES     4
#define AT_ID         12
#define AT_CLUSTER    20
#define AT_TERM       28
#define AT_VOTE       36
#define AT_IS_MEMBER  44
#define AT_IS_JOINING 45
#define STATE_SIZE    46
#define LEGACY_SIZE   45

struct state_slot {
	enum { SLOT_BLANK, SLOT_BAD, SLOT_LEGACY, SLOT_WHOLE } kind;
	unsigned char raw[STATE_SIZE];
};

static uint32_t
sum_slot(const unsigned char *raw, unsigned int size)
{
	return (uint32_t)crc32(0, raw + AT_WRITES, size - AT_WRITES);
}

static struct state_slot
read_slot(int fd, off_t number)
{
	static const unsigned char zeros[STATE_SIZE];
	struct state_slot slot = {.kind = SLOT_BAD};
	const ssize_t n = pread(fd, slot.raw, STATE_SIZE, number * SLOT_SIZE);
	const uint32_t sum = be_get32(slot.raw + AT_CHECKSUM);

	if (n == STATE_SIZE && sum == sum_slot(slot.raw, STATE_SIZE))
		slot.kind = SLOT_WHOLE;
	else if (n >= LEGACY_SIZE && sum == sum_slot(slot.raw, LEGACY_SIZE))
		slot.kind = SLOT_LEGACY;
	else if (n >= 0 && memcmp(slot.raw, zeros, STATE_SIZE) == 0)
		slot.kind = SLOT_BLANK;
	return slot;
}

static bool
has_state(const struct state_slot *slot)
{
	return slot->kind == SLOT_WHOLE || slot->kind == SLOT_LEGACY;
}

static void
take_if_newer(struct term_and_vote *s, const struct state_slot *slot)
{
	const unsigned char *raw = slot->raw;

	if (!has_state(slot) || be_get64(raw + AT_WRITES) <= s->writes)
		return;
	s->writes = be_get64(raw + AT_WRITES);
	s->id = be_get64(raw + AT_ID);
	s->cluster = be_get64(raw + AT_CLUSTER);
	s->term = be_get64(raw + AT_TERM);
	s->vote = be_get64(raw + AT_VOTE);
	s->is_member = raw[AT_IS_MEMBER] != 0;
	s->is_joining = slot->kind == SLOT_WHOLE && raw[AT_IS_JOINING] != 0;
}

/* Overwrites the slot that is older, or bad. */
static enum err
write_slot(struct term_and_vote *s)
{
	unsigned char raw[STATE_SIZE];
	off_t at = (off_t)((s->writes + 1) % 2) * SLOT_SIZE;

	be_put64(raw + AT_WRITES, s->writes + 1);
	be_put64(raw + AT_ID, s->id);
	be_put64(raw + AT_CLUSTER, s->cluster);
	be_put64(raw + AT_TERM, s->term);
	be_put64(raw + AT_VOTE, s->vote);
	raw[AT_IS_MEMBER] = s->is_member;
	raw[AT_IS_JOINING] = s->is_joining;
	be_put32(raw + AT_CHECKSUM, sum_slot(raw, STATE_SIZE));
	lease_check();
	if (pwrite(s->fd, raw, sizeof(raw), at) == STATE_SIZE &&
	    fdatasync(s->fd) == 0) {
		s->writes++;
		return ERR_OK;
	}
	log_error("raft", "writing the node's state: %s", strerror(errno));
	return ERR_IO;
}

enum err
term_and_vote_write(struct term_and_vote *s)
{
	const enum err e = write_slot(s);

	return e == ERR_OK ? write_slot(s) : e;
}

uint64_t
term_and_vote_new_id(void)
{
	struct guid g;

	guid_random(&g); /* its version bits are not 0 */
	return be_get64(g.b);
}

enum err
term_and_vote_renew(struct term_and_vote *s)
{
	s->id = term_and_vote_new_id();
	s->is_member = false;
	s->term = s->vote = 0;
	return term_and_vote_write(s);
}

/* Both slots get their blocks, and the file and its folder their names. */
static enum err
begin_state(struct term_and_vote *s, const char *folder)
{
	char *parent = xasprintf("%s/..", folder);
	enum err e;

	if ((e = term_and_vote_renew(s)) == ERR_OK &&
	    (files_flush_names(folder) != 0 || files_flush_names(parent) != 0))
		e = ERR_IO;
	free(parent);
	return e;
}

/* A files_each_f. */
static bool
find_other_file(void *arg, const char *name)
{
	bool *is_found = arg;

	*is_found = strcmp(name, DATA_RAFT_STATE) != 0;
	return !*is_found;
}

/* Slot 0 is written last, and the log is made after that. */
static bool
was_never_complete(const struct state_slot *slot_0, const char *folder)
{
	bool has_log = false;

	files_each(folder, find_other_file, &has_log);
	return slot_0->kind == SLOT_BLANK && !has_log;
}

enum err
term_and_vote_open(struct term_and_vote *s, const char *folder)
{
	const bool was_there = files_have(folder, DATA_RAFT_STATE);
	int error = files_make_dir(folder);
	struct state_slot a, b;
	enum err e;

	*s = (struct term_and_vote){.fd = files_open(folder, DATA_RAFT_STATE)};
	/* The last agent may have died between a write and its flush. */
	if (s->fd < 0 || fdatasync(s->fd) != 0) {
		log_error("raft", "%s: %s", folder,
		    strerror(error != 0 ? error : errno));
		return ERR_IO;
	}
	a = read_slot(s->fd, 0);
	b = read_slot(s->fd, 1);
	take_if_newer(s, &a);
	take_if_newer(s, &b);
	if (a.kind == SLOT_WHOLE && b.kind == SLOT_WHOLE &&
	    memcmp(a.raw + AT_ID, b.raw + AT_ID, STATE_SIZE - AT_ID) == 0)
		return ERR_OK;
	if (has_state(&a) && has_state(&b))
		return term_and_vote_write(s);
	if (a.kind == SLOT_WHOLE || b.kind == SLOT_WHOLE) {
		log_warn("raft",
		    "%s/" DATA_RAFT_STATE
		    " has a bad copy of the vote; repairing it from the other",
		    folder);
		return term_and_vote_write(s);
	}
	*s = (struct term_and_vote){.fd = s->fd, .writes = s->writes};
	if ((e = begin_state(s, folder)) != ERR_OK)
		return e;
	return !was_there || was_never_complete(&a, folder) ? ERR_OK
							    : ERR_CORRUPT;
}

void
term_and_vote_close(struct term_and_vote *s)
{
	if (s->fd > 0)
		close(s->fd);
	*s = (struct term_and_vote){0};
}
