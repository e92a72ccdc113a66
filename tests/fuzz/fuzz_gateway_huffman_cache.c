/* nghttp2 must see the same headers and data with the cache as without it. */
#include "config.h"

#include <assert.h>
#include <nghttp2/nghttp2.h>

#include "gateway/http2/huffman_cache.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static int
on_header(nghttp2_session *h2, const nghttp2_frame *frame, const uint8_t *name,
    size_t nname, const uint8_t *value, size_t nvalue, uint8_t flags, void *log)
{
	(void)h2, (void)flags;
	buf_printf(log, "\n%d %zu ", frame->hd.stream_id, nname);
	buf_add(log, name, nname);
	buf_add(log, value, nvalue);
	return 0;
}

static int
on_data(nghttp2_session *h2, uint8_t flags, int32_t id, const uint8_t *p,
    size_t n, void *log)
{
	(void)h2, (void)flags, (void)id;
	buf_add(log, p, n);
	return 0;
}

static void
receive(struct slice bytes, struct buf *log)
{
	nghttp2_session_callbacks *callbacks;
	nghttp2_session *server;

	nghttp2_session_callbacks_new(&callbacks);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
	    callbacks, on_data);
	nghttp2_session_server_new(&server, callbacks, log);
	nghttp2_session_mem_recv(server, (const uint8_t *)bytes.p, bytes.n);
	nghttp2_session_del(server);
	nghttp2_session_callbacks_del(callbacks);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct buf output = {0}, with = {0}, without = {0};
	struct slice input = slice(data, n);
	struct huffman_cache cache;

	receive(input, &without);
	huffman_cache_init(&cache);
	while (input.n > 0)
		buf_add_slice(&output, huffman_cache_take(&cache, &input));
	huffman_cache_fini(&cache);
	receive(buf_slice(&output), &with);
	assert(slice_eq(buf_slice(&with), buf_slice(&without)));
	buf_fini(&output);
	buf_fini(&with);
	buf_fini(&without);
	return 0;
}
