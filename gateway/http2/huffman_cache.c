#include "config.h"

#include <nettle/memops.h>
#include <nghttp2/nghttp2.h>
#include <sys/param.h>

#include "gateway/http2/huffman_cache.h"
#include "lib/be.h"

#define LENGTH_BYTES  3 /* at the start of a frame's header */
#define HEADER_BYTES  9
#define MAX_FRAME     (HEADER_BYTES + 16384) /* by the default settings */
#define AUTHORIZATION 23                     /* in HPACK's static table */
#define MIN_TOKEN     127 /* bytes; it fills the prefix of a string's length */

struct token_frame {
	struct slice whole, field;
};

void
huffman_cache_init(struct huffman_cache *c)
{
	*c = (struct huffman_cache){.left = NGHTTP2_CLIENT_MAGIC_LEN};
}

void
huffman_cache_fini(struct huffman_cache *c)
{
	buf_fini(&c->coded);
	buf_fini(&c->plain);
	buf_fini(&c->frame);
}

/* RFC 7541, 5.1.  False: it is cut off, or is far larger than a frame. */
static bool
take_integer(struct slice *block, unsigned int prefix_mask, size_t *value)
{
	const uint8_t *p = (const uint8_t *)block->p;
	bool continues;
	size_t i;

	if (block->n == 0)
		return false;
	*value = p[0] & prefix_mask;
	continues = *value == prefix_mask;
	for (i = 1; continues && i < MIN(block->n, 4U); i++) {
		*value += (size_t)(p[i] & 0x7f) << 7 * (i - 1);
		continues = (p[i] & 0x80) != 0;
	}
	*block = slice_from(*block, i);
	return !continues;
}

static bool
skip_string(struct slice *block)
{
	size_t n;

	if (!take_integer(block, 0x7f, &n) || n > block->n)
		return false;
	*block = slice_from(*block, n);
	return true;
}

/* RFC 7541, 6.  A token's field neither reads nor changes the dynamic table. */
static bool
skip_field(struct slice *block, bool *is_token)
{
	const uint8_t kind = (uint8_t)block->p[0];
	const bool enters_table = (kind & 0xc0) == 0x40;
	size_t index;

	if ((kind & 0x80) != 0) /* an indexed field */
		return take_integer(block, 0x7f, &index);
	if ((kind & 0xe0) == 0x20) /* a new size of the table */
		return take_integer(block, 0x1f, &index);
	if (!take_integer(block, enters_table ? 0x3f : 0x0f, &index) ||
	    (index == 0 && !skip_string(block)))
		return false;
	*is_token = !enters_table && index == AUTHORIZATION && block->n > 0 &&
		    (uint8_t)block->p[0] == (0x80 | MIN_TOKEN);
	return skip_string(block);
}

/* Whether the input begins with a whole frame that has a coded token. */
static bool
find_token(struct slice input, struct token_frame *f)
{
	const uint8_t *p = (const uint8_t *)input.p;
	struct slice block;
	bool is_token = false;

	if (input.n < HEADER_BYTES || p[3] != NGHTTP2_HEADERS ||
	    (p[4] & (NGHTTP2_FLAG_PADDED | NGHTTP2_FLAG_PRIORITY)) != 0)
		return false;
	f->whole = slice(p, HEADER_BYTES + (be_get32(p) >> 8));
	if (f->whole.n > input.n || f->whole.n > MAX_FRAME)
		return false;
	block = slice_from(f->whole, HEADER_BYTES);
	while (block.n > 0 && !is_token) {
		f->field = block;
		if (!skip_field(&block, &is_token))
			return false;
		f->field.n -= block.n;
	}
	return is_token;
}

/* As a literal that is never indexed. */
static void
add_plain_field(struct buf *b, struct slice value)
{
	static const uint8_t start[] = {0x1f, AUTHORIZATION - 0x0f, MIN_TOKEN};
	size_t rest = value.n - MIN_TOKEN;

	buf_add(b, start, sizeof(start));
	for (; rest > 0x7f; rest >>= 7)
		buf_add_char(b, (char)(0x80 | (rest & 0x7f)));
	buf_add_char(b, (char)rest);
	buf_add_slice(b, value);
}

/* Anything but a token, such as a password, leaves the cache empty. */
static void
decode_field(struct huffman_cache *c, struct slice field)
{
	nghttp2_hd_inflater *inflater;
	nghttp2_nv header;
	int flags = 0;

	buf_reset(&c->coded);
	buf_reset(&c->plain);
	if (nghttp2_hd_inflate_new(&inflater) != 0)
		return;
	if (nghttp2_hd_inflate_hd2(inflater, &header, &flags,
		(const uint8_t *)field.p, field.n, 1) == (ssize_t)field.n &&
	    (flags & NGHTTP2_HD_INFLATE_EMIT) != 0 &&
	    header.valuelen >= MIN_TOKEN &&
	    slice_starts(slice(header.value, header.valuelen), "Bearer ")) {
		buf_add_slice(&c->coded, field);
		add_plain_field(
		    &c->plain, slice(header.value, header.valuelen));
	}
	nghttp2_hd_inflate_del(inflater);
}

/* Behind a proxy, strangers share a connection: so compare in constant time. */
static struct slice
rewrite_frame(struct huffman_cache *c, const struct token_frame *f)
{
	const size_t before = (size_t)(f->field.p - f->whole.p);

	if (c->coded.n != f->field.n ||
	    !memeql_sec(c->coded.p, f->field.p, f->field.n))
		decode_field(c, f->field);
	if (c->plain.n == 0 || buf_failed(&c->plain) || buf_failed(&c->coded))
		return f->whole;
	buf_reset(&c->frame);
	buf_add(&c->frame, f->whole.p, before);
	buf_add_slice(&c->frame, buf_slice(&c->plain));
	buf_add_slice(&c->frame, slice_from(f->whole, before + f->field.n));
	if (buf_failed(&c->frame) || c->frame.n > MAX_FRAME)
		return f->whole;
	be_put32((unsigned char *)c->frame.p,
	    (uint32_t)(c->frame.n - HEADER_BYTES) << 8 | NGHTTP2_HEADERS);
	return buf_slice(&c->frame);
}

/* Move toward the next frame.  Returns by how many bytes: at least one. */
static size_t
pass_bytes(struct huffman_cache *c, struct slice input)
{
	const size_t n = MIN(c->left, input.n);

	c->left -= n;
	if (n > 0)
		return n;
	c->length = c->length << 8 | (uint8_t)input.p[0];
	if (++c->nlength == LENGTH_BYTES) {
		c->left = HEADER_BYTES - LENGTH_BYTES + c->length;
		c->length = c->nlength = 0;
	}
	return 1;
}

struct slice
huffman_cache_take(struct huffman_cache *c, struct slice *input)
{
	const struct slice all = *input;
	struct token_frame f = {.whole.n = 0};

	assert(input->n > 0);
	while (input->n > 0 &&
	       (c->left > 0 || c->nlength > 0 || !find_token(*input, &f)))
		*input = slice_from(*input, pass_bytes(c, *input));
	if (input->n < all.n)
		return slice(all.p, all.n - input->n);
	*input = slice_from(all, f.whole.n);
	return rewrite_frame(c, &f);
}
