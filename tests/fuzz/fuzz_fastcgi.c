#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "lib/net/fastcgi.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* All that came, up to what is no FastCGI; returns how many requests ended. */
static size_t
read_all(struct buf *output, struct slice all, size_t piece_size)
{
	enum fastcgi_event event = FASTCGI_MORE;
	struct fastcgi_reader r = {0};
	struct slice piece, content;
	size_t ended = 0;

	while (all.n > 0 && event != FASTCGI_BROKEN) {
		piece = slice(all.p, piece_size < all.n ? piece_size : all.n);
		all = slice_from(all, piece.n);
		do {
			event = fastcgi_read(&r, &piece, &content);
			if (event == FASTCGI_OUTPUT)
				buf_add_slice(output, content);
			ended += event == FASTCGI_END;
		} while (event != FASTCGI_MORE && event != FASTCGI_BROKEN);
	}
	return ended;
}

/* Parameters are at least as long as what is read from them. */
static void
read_pairs(struct slice rest)
{
	struct slice name, value, before = rest;

	while (fastcgi_take_pair(&rest, &name, &value)) {
		assert(rest.n + name.n + value.n < before.n);
		before = rest;
	}
}

/* A whole record is also one piece. */
static void
read_records(struct slice rest)
{
	struct slice content, piece, pieces = rest;
	struct fastcgi_reader r = {0};
	struct fastcgi_header h;

	while (fastcgi_read_record(&rest, &h, &content)) {
		bool has_piece = fastcgi_read_piece(&r, &pieces, &piece);

		assert(has_piece && slice_eq(piece, content));
		assert(pieces.n == rest.n && r.header.id == h.id);
	}
}

/* However it is cut, the same comes of it. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct buf whole = {0}, cut = {0};
	struct slice all;

	if (n < 2)
		return 0;
	all = slice(data + 1, n - 1);
	assert(read_all(&whole, all, all.n) ==
	       read_all(&cut, all, (size_t)data[0] % 16 + 1));
	assert(slice_eq(buf_slice(&whole), buf_slice(&cut)));
	read_pairs(all);
	read_records(all);
	buf_fini(&whole);
	buf_fini(&cut);
	return 0;
}
