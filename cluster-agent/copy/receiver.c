#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster-agent/copy/receiver.h"
#include "cluster-agent/copy/sender.h"
#include "cluster-agent/transport/peer_request.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "store/bdb/data_files.h"
#include "store/bdb/tables/counters.h"
#include "store/events/protobuf.h"

#define FLUSH_BYTES  ((uint64_t)16 << 20) /* so that no flush takes long */
#define POLL_MS      100
#define MAX_SEGMENTS ((size_t)1 << 20)
#define MAX_POSITION (((uint64_t)1 << 48) - 1)

struct copy_receiver {
	struct copy_source *source;
	char segment[SEGMENT_NAME_SIZE]; /* that was asked for, or empty */
	char name[SEGMENT_NAME_SIZE];    /* no other name is as long */
	char *path;                      /* NULL: no file is open */
	struct files_draft file;
	uint64_t bytes;
	bool is_check;
};

static int
refuse_reply(struct copy_receiver *r, const char *fault)
{
	snprintf(
	    r->source->why, CONTROL_WHY_SIZE, "The other node sent %s.", fault);
	return EPROTO;
}

static int
end_staged_file(struct copy_receiver *r, bool is_whole)
{
	int error = r->path == NULL ? 0 : files_end(&r->file, is_whole);

	free(r->path);
	r->path = NULL;
	return error;
}

static int
begin_staged_file(struct copy_receiver *r, const char *name)
{
	int error = end_staged_file(r, true);

	if (error != 0)
		return error;
	snprintf(r->name, sizeof(r->name), "%s", name);
	r->path = xasprintf("%s/%s", r->source->folder,
	    r->segment[0] != '\0' ? COPY_DRAFT : name);
	r->file = (struct files_draft){.path = r->path};
	if ((error = files_begin(&r->file)) != 0) {
		free(r->path);
		r->path = NULL;
	}
	return error;
}

static bool
is_expected_file(const struct copy_receiver *r, const char *name)
{
	if (r->segment[0] != '\0')
		return strcmp(name, r->segment) == 0;
	return r->source->sends_tables &&
	       (data_files_is_table(name) || data_files_is_log(name));
}

static int
write_piece(struct copy_receiver *r, const char *name, struct slice piece)
{
	const uint64_t before = r->bytes;
	int error;

	if (!is_expected_file(r, name))
		return refuse_reply(r, "a file that was not asked for");
	if (strcmp(name, r->name) != 0 &&
	    (error = begin_staged_file(r, name)) != 0)
		return error;
	r->bytes += piece.n;
	if (r->segment[0] == '\0')
		r->source->table_bytes += piece.n;
	if ((error = files_add(&r->file, piece.p, piece.n)) == 0 &&
	    r->bytes / FLUSH_BYTES != before / FLUSH_BYTES &&
	    fdatasync(r->file.fd) != 0)
		error = errno;
	return error;
}

static int
add_to_list(struct copy_receiver *r, const Pb__ListedSegment *m)
{
	struct segment_array *list = &r->source->segments;
	struct segment s = {.first = m->first,
	    .end = m->end,
	    .events = m->events,
	    .bytes = m->bytes};

	if (list->n == MAX_SEGMENTS)
		return refuse_reply(r, "a list of too many segments");
	if (r->segment[0] != '\0' || s.first >= s.end || s.end > MAX_POSITION ||
	    m->hash.len != sizeof(s.hash))
		return refuse_reply(r, "a malformed list of segments");
	memcpy(s.hash, m->hash.data, sizeof(s.hash));
	segment_array_add(list, &s);
	return 0;
}

static int
take_piece(struct copy_receiver *r, struct slice frame)
{
	Pb__CopyPiece *m =
	    pb__copy_piece__unpack(NULL, frame.n, (const uint8_t *)frame.p);
	int error = 0;

	if (m == NULL)
		return refuse_reply(r, "a malformed message");
	if (m->segment != NULL)
		error = add_to_list(r, m->segment);
	else if (!r->is_check || m->data.len > 0)
		error = write_piece(r, m->file, protobuf_text(m->data));
	peer_request_free(m);
	return error;
}

static int
take_end(struct copy_receiver *r, struct frame reply, bool needs_file)
{
	Pb__CopyEnd *m;
	bool is_whole;

	if (reply.kind != FRAME_REPLY) {
		peer_request_read_failure(reply, r->source->why);
		return reply.kind == FRAME_FAILURE ? ENOMSG : EPROTO;
	}
	m = peer_request_unpack(&pb__copy_end__descriptor, reply.bytes);
	is_whole =
	    m != NULL && m->bytes == r->bytes && (r->bytes > 0 || !needs_file);
	if (is_whole && m->table_bytes > 0)
		r->source->expected_table_bytes = m->table_bytes;
	peer_request_free(m);
	return is_whole ? end_staged_file(r, true)
			: refuse_reply(r, "an incomplete reply");
}

static int
exchange_frames(struct copy_receiver *r, const Pb__CopyRequest *request)
{
	const struct copy_source *s = r->source;
	int64_t deadline = clock_mono_ms() + s->timeout_ms;
	struct channel *c = s->channel;
	struct frame frame;
	int error = 0;
	enum err e = peer_request_send(c, FRAME_COPY, &request->base, deadline);

	c->max_bytes = 2 * COPY_PIECE_BYTES;
	while (error == 0 && (e == ERR_OK || e == ERR_BUSY)) {
		if (!s->proceed(s->arg))
			return ECANCELED;
		e = channel_receive(c, &frame, clock_mono_ms() + POLL_MS);
		if (e == ERR_BUSY && clock_mono_ms() >= deadline)
			return ETIMEDOUT;
		if (e != ERR_OK)
			continue;
		if (frame.kind != FRAME_FILE)
			return take_end(r, frame,
			    request->part != PB__COPY_REQUEST__PART__LIST &&
				!r->is_check);
		error = take_piece(r, frame.bytes);
		deadline = clock_mono_ms() + s->timeout_ms;
	}
	return error != 0 ? error : ECONNRESET;
}

static int
name_draft(const char *folder, const char *name)
{
	char *from = xasprintf("%s/" COPY_DRAFT, folder);
	char *to = xasprintf("%s/%s", folder, name);
	const int error = disposal_replace(from, to, PERMIT_STAGED);

	free(from);
	free(to);
	return error;
}

int
copy_receiver_ask(struct copy_source *s, Pb__CopyRequest__Part part,
    const struct segment *segment)
{
	Pb__CopyRequest request = PB__COPY_REQUEST__INIT;
	struct copy_receiver r = {
	    .source = s, .is_check = part == PB__COPY_REQUEST__PART__CHECK};
	int error;

	if (segment != NULL)
		segment_file_name(r.segment, segment);
	else
		s->segments.n = 0;
	s->why[0] = '\0';
	request.layout = COUNTERS_LAYOUT;
	request.part = part;
	request.file = r.segment;
	request.min_bytes = s->min_bytes;
	request.max_bytes = s->max_bytes;
	error = exchange_frames(&r, &request);
	end_staged_file(&r, false);
	return error == 0 && segment != NULL ? name_draft(s->folder, r.segment)
					     : error;
}
