#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "lib/be.h"
#include "store/bdb/continuous_backup/journal.h"
#include "store/bdb/continuous_backup/journal_reader.h"

/* One call of journal_read(). */
struct journal_pass {
	struct journal_reader *reader;
	struct journal_reader ahead; /* after the record that was read last */
	const struct commit_mark *end;
	struct buf *out;
	size_t confirmed; /* bytes of out */
	bool is_done;
};

/* Read a write set into the buf's free room.  ERR_NO_EVENT: there is none. */
static enum err
read_record(
    FILE *file, uint64_t file_bytes, struct buf *out, struct marked_commit *c)
{
	unsigned char head[JOURNAL_HEAD_SIZE];
	struct slice rest;
	char *room;
	size_t n;

	if (fread(head, sizeof(head), 1, file) != 1 ||
	    (n = be_get32(head)) == 0 || n > file_bytes)
		return ERR_NO_EVENT;
	if ((room = buf_room(out, n)) == NULL)
		return ERR_NO_MEMORY;
	rest = slice(room, n);
	if (fread(room, n, 1, file) != 1 ||
	    journal_checksum(rest) != be_get32(head + 4) ||
	    !commit_mark_next(&rest, c) || rest.n > 0)
		return ERR_NO_EVENT;
	return ERR_OK;
}

static void
confirm_ahead(struct journal_pass *p)
{
	*p->reader = p->ahead;
	p->confirmed = p->out->n;
	p->is_done = p->ahead.last.sequence == p->end->sequence ||
		     p->confirmed >= p->reader->enough_bytes;
}

static enum err
take_commit(struct journal_pass *p, const struct marked_commit *c,
    uint64_t file, uint64_t offset)
{
	if (c->mark.sequence != p->ahead.last.sequence + 1)
		return ERR_NO_EVENT;
	if (!commit_mark_follows(&c->mark, &p->ahead.last))
		return p->out->n == p->confirmed ? ERR_WRONG_VERSION
						 : ERR_NO_EVENT;
	if (p->out->n > p->confirmed)
		confirm_ahead(p);
	p->out->n += c->rows.n;
	p->ahead.last = c->mark;
	p->ahead.sequence = c->mark.sequence;
	p->ahead.file = file;
	p->ahead.offset = offset;
	if (c->mark.sequence < p->end->sequence)
		return ERR_OK;
	if (c->mark.time != p->end->time)
		return ERR_NO_EVENT;
	confirm_ahead(p);
	return ERR_OK;
}

/* Its commits from the next file's first on are superseded. */
static enum err
read_file(struct journal_pass *p, uint64_t first, uint64_t next_first)
{
	const struct journal_reader *at = &p->ahead;
	uint64_t offset = at->file == first && at->sequence == at->last.sequence
			      ? at->offset
			      : 0;
	char *path = journal_path(at->dir, first);
	FILE *file = fopen(path, "re");
	enum err e = file != NULL      ? ERR_OK
		     : errno == ENOENT ? ERR_NO_EVENT
				       : ERR_IO;
	struct marked_commit c;
	struct stat st;

	free(path);
	if (file == NULL)
		return e;
	if (fstat(fileno(file), &st) != 0 ||
	    fseeko(file, (off_t)offset, SEEK_SET) != 0)
		e = ERR_IO;
	while (e == ERR_OK && !p->is_done &&
	       at->last.sequence + 1 < next_first &&
	       (e = read_record(file, (uint64_t)st.st_size, p->out, &c)) ==
		   ERR_OK) {
		offset += JOURNAL_HEAD_SIZE + c.rows.n;
		if (c.mark.sequence > at->last.sequence)
			e = take_commit(p, &c, first, offset);
	}
	fclose(file);
	return e;
}

enum err
journal_read(
    struct journal_reader *r, const struct commit_mark *end, struct buf *out)
{
	struct journal_pass p = {r, *r, end, out, out->n, false};
	const size_t before = out->n;
	struct journal_files f;
	enum err e = journal_list(r->dir, &f) == 0 ? ERR_OK : ERR_IO;
	uint64_t next_first;
	size_t i;

	assert(r->last.sequence < end->sequence);
	for (i = 0; i < f.n && e == ERR_OK && !p.is_done; i++) {
		next_first = i + 1 < f.n ? f.firsts[i + 1] : UINT64_MAX;
		if (p.ahead.last.sequence + 1 < next_first)
			e = read_file(&p, f.firsts[i], next_first);
	}
	free(f.firsts);
	out->n = p.confirmed;
	if (p.confirmed > before)
		return ERR_OK;
	return e == ERR_OK ? ERR_NO_EVENT : e;
}
