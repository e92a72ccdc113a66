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
#include "lib/guid.h"
#include "lib/log.h"

#define SLOT_SIZE 4096 /* a block of its own for each */

#define AT_CHECKSUM  0
#define AT_WRITES    4
#define AT_ID        12
#define AT_CLUSTER   20
#define AT_TERM      28
#define AT_VOTE      36
#define AT_IS_MEMBER 44
#define STATE_SIZE   45

static uint32_t
sum_slot(const unsigned char *raw)
{
	return (uint32_t)crc32(0, raw + AT_WRITES, STATE_SIZE - AT_WRITES);
}

/* Take the slot if it is whole, and newer than the state. */
static void
read_slot(struct term_and_vote *s, off_t slot)
{
	unsigned char raw[STATE_SIZE];

	if (pread(s->fd, raw, sizeof(raw), slot * SLOT_SIZE) != STATE_SIZE ||
	    be_get32(raw + AT_CHECKSUM) != sum_slot(raw) ||
	    be_get64(raw + AT_WRITES) <= s->writes)
		return;
	s->writes = be_get64(raw + AT_WRITES);
	s->id = be_get64(raw + AT_ID);
	s->cluster = be_get64(raw + AT_CLUSTER);
	s->term = be_get64(raw + AT_TERM);
	s->vote = be_get64(raw + AT_VOTE);
	s->is_member = raw[AT_IS_MEMBER] != 0;
}

enum err
term_and_vote_write(struct term_and_vote *s)
{
	unsigned char raw[STATE_SIZE];
	off_t at = (off_t)(++s->writes % 2) * SLOT_SIZE;

	be_put64(raw + AT_WRITES, s->writes);
	be_put64(raw + AT_ID, s->id);
	be_put64(raw + AT_CLUSTER, s->cluster);
	be_put64(raw + AT_TERM, s->term);
	be_put64(raw + AT_VOTE, s->vote);
	raw[AT_IS_MEMBER] = s->is_member;
	be_put32(raw + AT_CHECKSUM, sum_slot(raw));
	if (pwrite(s->fd, raw, sizeof(raw), at) == STATE_SIZE &&
	    fdatasync(s->fd) == 0)
		return ERR_OK;
	log_error("raft", "writing the node's state: %s", strerror(errno));
	return ERR_IO;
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
	    (e = term_and_vote_write(s)) == ERR_OK &&
	    (files_flush_names(folder) != 0 || files_flush_names(parent) != 0))
		e = ERR_IO;
	free(parent);
	return e;
}

enum err
term_and_vote_open(struct term_and_vote *s, const char *folder)
{
	const bool was_there = files_have(folder, DATA_RAFT_STATE);
	int error = files_make_dir(folder);
	enum err e;

	*s = (struct term_and_vote){.fd = files_open(folder, DATA_RAFT_STATE)};
	/* The last agent may have died between a write and its flush. */
	if (s->fd < 0 || fdatasync(s->fd) != 0) {
		log_error("raft", "%s: %s", folder,
		    strerror(error != 0 ? error : errno));
		return ERR_IO;
	}
	read_slot(s, 0);
	read_slot(s, 1);
	if (s->id != 0)
		return ERR_OK;
	e = begin_state(s, folder);
	return e == ERR_OK && was_there ? ERR_CORRUPT : e;
}

void
term_and_vote_close(struct term_and_vote *s)
{
	if (s->fd > 0)
		close(s->fd);
	*s = (struct term_and_vote){0};
}
