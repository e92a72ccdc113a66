#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "gateway/upstream/cgi_response.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* What was made of a response: its body, and how its reading ended. */
struct made {
	struct cgi_response a;
	struct buf body;
	bool is_broken;
};

static void
check_lines(const struct buf *lines)
{
	struct slice rest = buf_slice(lines);
	struct cgi_field f;
	size_t i, count = 0;

	while (cgi_take_field(&rest, &f)) {
		assert(f.name.n > 0 && ++count <= CGI_FIELDS_MAX);
		for (i = 0; i < f.name.n; i++)
			assert(f.name.p[i] > ' ' && f.name.p[i] != ':' &&
			       (f.name.p[i] < 'A' || f.name.p[i] > 'Z'));
		for (i = 0; i < f.value.n; i++)
			assert(f.value.p[i] != '\r' && f.value.p[i] != '\n' &&
			       f.value.p[i] != '\0');
	}
}

static bool
keep_piece(void *body, struct slice piece)
{
	buf_add_slice(body, piece);
	return true;
}

/* Read it in pieces of so many bytes. */
static void
read_all(struct made *m, struct slice all, size_t piece_size)
{
	struct slice piece;

	while (all.n > 0 && !m->is_broken) {
		piece = slice(all.p, piece_size < all.n ? piece_size : all.n);
		all = slice_from(all, piece.n);
		m->is_broken = cgi_response_read(
				   &m->a, piece, keep_piece, &m->body) != NULL;
	}
}

static void
forget(struct made *m)
{
	cgi_response_fini(&m->a);
	buf_fini(&m->body);
}

/* However it is cut, the same is made of it. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct made whole = {0}, cut = {0};
	struct slice all;

	if (n < 2)
		return 0;
	all = slice(data + 1, n - 1);
	read_all(&whole, all, all.n);
	read_all(&cut, all, (size_t)data[0] % 16 + 1);
	assert(whole.is_broken == cut.is_broken);
	assert(slice_eq(buf_slice(&whole.body), buf_slice(&cut.body)));
	if (!whole.is_broken) {
		assert(cgi_response_may_end(&whole.a) ==
		       cgi_response_may_end(&cut.a));
		assert(whole.a.part == CGI_HEAD || whole.a.status >= 200);
		if (whole.a.part != CGI_HEAD)
			check_lines(&whole.a.head);
		if (whole.a.part == CGI_DONE)
			check_lines(&whole.a.trailers);
	}
	forget(&whole);
	forget(&cut);
	return 0;
}
