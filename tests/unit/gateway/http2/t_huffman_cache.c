#include "config.h"

#include <nghttp2/nghttp2.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/param.h>

#include <cmocka.h>

#include "gateway/http2/huffman_cache.h"
#include "lib/array_size.h"

static struct {
	nghttp2_session_callbacks *callbacks;
	nghttp2_session *client;
	struct buf wire, output;   /* before the cache, and after it */
	struct buf sent, received; /* the values of all headers */
} t;

static int
on_header(nghttp2_session *h2, const nghttp2_frame *frame, const uint8_t *name,
    size_t nname, const uint8_t *value, size_t nvalue, uint8_t flags, void *arg)
{
	(void)h2, (void)frame, (void)name, (void)nname, (void)flags, (void)arg;
	buf_printf(&t.received, "%.*s\n", (int)nvalue, (const char *)value);
	return 0;
}

static int
begin(void **state)
{
	(void)state;
	memset(&t, 0, sizeof(t));
	nghttp2_session_callbacks_new(&t.callbacks);
	nghttp2_session_callbacks_set_on_header_callback(
	    t.callbacks, on_header);
	nghttp2_session_client_new(&t.client, t.callbacks, NULL);
	return nghttp2_submit_settings(t.client, NGHTTP2_FLAG_NONE, NULL, 0);
}

static int
end(void **state)
{
	(void)state;
	nghttp2_session_del(t.client);
	nghttp2_session_callbacks_del(t.callbacks);
	buf_fini(&t.wire);
	buf_fini(&t.output);
	buf_fini(&t.sent);
	buf_fini(&t.received);
	return 0;
}

static void
send_request(const char *scheme, size_t length, char last)
{
	static char value[20000];
	const char *const fields[][2] = {{":method", "GET"},
	    {":scheme", "http"}, {":path", "/x"}, {":authority", "host"},
	    {"before", "1"}, {"authorization", value}, {"after", "2"}};
	nghttp2_nv headers[ARRAY_SIZE(fields)];
	const uint8_t *p;
	ssize_t n;
	size_t i;

	memset(value, 'a', length);
	memcpy(value, scheme, strlen(scheme));
	value[length - 1] = last;
	value[length] = '\0';
	for (i = 0; i < ARRAY_SIZE(fields); i++) {
		headers[i] = (nghttp2_nv){(uint8_t *)(uintptr_t)fields[i][0],
		    (uint8_t *)(uintptr_t)fields[i][1], strlen(fields[i][0]),
		    strlen(fields[i][1]), 0};
		buf_printf(&t.sent, "%s\n", fields[i][1]);
	}
	assert_true(
	    nghttp2_submit_request(t.client, NULL, headers, i, NULL, NULL) > 0);
	while ((n = nghttp2_session_mem_send(t.client, &p)) > 0)
		buf_add(&t.wire, p, (size_t)n);
}

/* Returns whether the cache changed any bytes. */
static bool
check_delivery(size_t read_size)
{
	struct huffman_cache cache;
	nghttp2_session *server;
	struct slice input;
	size_t at;

	buf_reset(&t.output);
	buf_reset(&t.received);
	huffman_cache_init(&cache);
	for (at = 0; at < t.wire.n; at += read_size) {
		input = slice(t.wire.p + at, MIN(read_size, t.wire.n - at));
		while (input.n > 0)
			buf_add_slice(
			    &t.output, huffman_cache_take(&cache, &input));
	}
	huffman_cache_fini(&cache);
	nghttp2_session_server_new(&server, t.callbacks, NULL);
	nghttp2_session_mem_recv(server, (uint8_t *)t.output.p, t.output.n);
	nghttp2_session_del(server);
	assert_true(slice_eq(buf_slice(&t.received), buf_slice(&t.sent)));
	return !slice_eq(buf_slice(&t.output), buf_slice(&t.wire));
}

static void
each_call_keeps_its_own_token_however_reads_are_cut(void **state)
{
	const char *last;
	size_t size;

	(void)state;
	for (last = "aaeea"; *last != '\0'; last++)
		send_request("Bearer ", 300, *last);
	send_request("Basic ", 300, 'a');
	send_request("Bearer ", 300, 'a');
	for (size = 1; size < t.wire.n; size++)
		check_delivery(size);
	assert_true(check_delivery(t.wire.n));
}

static void
a_password_passes_unchanged(void **state)
{
	(void)state;
	send_request("Basic ", 1000, 'a');
	assert_false(check_delivery(t.wire.n));
}

static void
no_frame_outgrows_the_limit(void **state)
{
	size_t length;

	(void)state;
	for (length = 16350; length < 16400; length++)
		send_request("Bearer ", length, 'a');
	assert_true(check_delivery(t.wire.n));
}

static void
a_frame_inside_another_passes_unchanged(void **state)
{
	char unknown[9] = {[3] = 0x77};
	size_t start, sent;

	(void)state;
	send_request("Basic ", 20, 'a');
	start = t.wire.n;
	sent = t.sent.n;
	buf_add(&t.wire, unknown, sizeof(unknown));
	send_request("Bearer ", 300, 'a');
	t.wire.p[start + 2] = (char)(t.wire.n - start - sizeof(unknown));
	t.sent.n = sent;
	assert_false(check_delivery(t.wire.n));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		each_call_keeps_its_own_token_however_reads_are_cut, begin,
		end),
	    cmocka_unit_test_setup_teardown(
		a_password_passes_unchanged, begin, end),
	    cmocka_unit_test_setup_teardown(
		no_frame_outgrows_the_limit, begin, end),
	    cmocka_unit_test_setup_teardown(
		a_frame_inside_another_passes_unchanged, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
