/* Ranges from a folder and from servers of any kind, signatures, redirects. */
#include "config.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/bucket/aws_credentials.h"
#include "lib/bucket/aws_signature.h"
#include "lib/bucket/s3_redirect.h"
#include "tests/unit/fixtures/store.h"

#define OBJECT  "0123456789"
#define WHOLE   "200 OK\r\nETag: \"e\"\r\n\r\n" OBJECT
#define PARTIAL "206 Partial\r\nETag: \"e\"\r\nContent-Range: bytes "

struct range {
	uint64_t offset;
	size_t length;
	const char *bytes; /* NULL: it fails */
};

static void
check_range(const char *url, struct range r)
{
	struct bucket b = {.url = url};
	struct buf out = {0};
	enum err e;

	assert_int_equal(bucket_open(&b), ERR_OK);
	e = bucket_get_range(&b, "object", r.offset, r.length, &out);
	assert_int_equal(e == ERR_OK, r.bytes != NULL);
	assert_true(slice_is(buf_slice(&out), r.bytes != NULL ? r.bytes : ""));
	buf_fini(&out);
	bucket_close(&b);
}

static void
a_folder_gives_what_there_is_of_a_range(void **unused)
{
	char dir[] = "/tmp/rill-range.XXXXXX";
	struct bucket b = {.url = dir};
	struct bucket_listing l = {0};
	struct bucket_entry object = {.key = (char[]){"object"}};

	(void)unused;
	assert_non_null(mkdtemp(dir));
	check_range(dir, (struct range){0, 1, NULL});
	assert_int_equal(bucket_open(&b), ERR_OK);
	assert_int_equal(
	    bucket_put(&b, "object", slice_str(OBJECT), NULL), ERR_OK);
	check_range(dir, (struct range){2, 3, "234"});
	check_range(dir, (struct range){8, 5, "89"});
	check_range(dir, (struct range){20, 5, ""});
	buf_add(&l.entries, &object, sizeof(object));
	assert_int_equal(bucket_delete(&b, &l), ERR_OK); /* and the folder */
	buf_fini(&l.entries);
	bucket_close(&b);
}

struct server {
	int fd;
	const char *response;
};

static void *
answer_once(void *arg)
{
	const struct server *s = arg;
	FILE *request = fdopen(accept(s->fd, NULL, NULL), "r");
	char line[1024];

	while (fgets(line, sizeof(line), request) != NULL && line[0] != '\r')
		continue;
	dprintf(fileno(request), "HTTP/1.0 %s", s->response);
	fclose(request);
	return NULL;
}

static void
check_response(const char *response, struct range r)
{
	struct sockaddr_in at = {
	    .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct server s = {socket(AF_INET, SOCK_STREAM, 0), response};
	socklen_t size = sizeof(at);
	pthread_t thread;
	char url[64];

	assert_int_equal(bind(s.fd, (struct sockaddr *)&at, size), 0);
	assert_int_equal(getsockname(s.fd, (struct sockaddr *)&at, &size), 0);
	assert_int_equal(listen(s.fd, 1), 0);
	assert_int_equal(pthread_create(&thread, NULL, answer_once, &s), 0);
	snprintf(url, sizeof(url), "s3://b?endpoint=http://127.0.0.1:%u",
	    (unsigned int)ntohs(at.sin_port));
	check_range(url, r);
	pthread_join(thread, NULL);
	close(s.fd);
}

static void
a_server_gives_the_range_or_nothing(void **unused)
{
	(void)unused;
	setenv("AWS_ACCESS_KEY_ID", "id", 1);
	setenv("AWS_SECRET_ACCESS_KEY", "secret", 1);
	setenv("no_proxy", "127.0.0.1", 1);
	check_response(
	    PARTIAL "2-4/10\r\n\r\n234", (struct range){2, 3, "234"});
	check_response(PARTIAL "8-9/10\r\n\r\n89", (struct range){8, 5, "89"});
	check_response("416 No\r\n\r\n<Error><Code>InvalidRange</Code></Error>",
	    (struct range){20, 5, ""});
	check_response(WHOLE, (struct range){2, 3, "234"});
	check_response(WHOLE, (struct range){20, 5, ""});
	check_response(PARTIAL "0-2/10\r\n\r\n012", (struct range){2, 3, NULL});
	check_response(PARTIAL "2-4/10\r\n\r\n23", (struct range){2, 3, NULL});
	check_response(PARTIAL "2-3/10\r\n\r\n23", (struct range){2, 3, NULL});
	check_response("200 OK\r\n\r\nBack soon", (struct range){2, 3, NULL});
}

/* The key and the result are those of "get-vanilla" in AWS's test suite. */
static void
a_signature_is_the_published_one(void **unused)
{
	static const struct aws_credentials key = {.key_id = "AKIDEXAMPLE",
	    .secret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"};
	struct http_call c = {.method = "GET",
	    .url = "https://example.amazonaws.com:443",
	    .signer = &key,
	    .region = "us-east-1",
	    .service = "service"};

	(void)unused;
	assert_int_equal(aws_signature_add(&c, 1440938160), ERR_OK);
	assert_non_null(strstr(c.headers->next->next->data,
	    "host;x-amz-date, "
	    "Signature=5fa00fa31553b73ebf1942676e86291e8372ff2a"
	    "2260956d9b8aae1d763fbf31"));
	curl_slist_free_all(c.headers);
}

static void
a_redirect_stays_with_the_server(void **unused)
{
	static const struct {
		const char *from, *to, *followed;
	} cases[] = {{"http://s3.test/b", "https://s3.test:9/a+b%20c?x=1",
			 "https://s3.test:9/a%2Bb%20c"},
	    {"https://s3.test/b/k", "https://b.S3.test/k",
		"https://b.S3.test/k"},
	    {"https://s3.amazonaws.com/b/k",
		"https://b.s3.eu-west-1.amazonaws.com/k",
		"https://b.s3.eu-west-1.amazonaws.com/k"},
	    {"https://s3.test/b", "http://s3.test/b", NULL},
	    {"https://s3.test/b", "https://nos3.test/b", NULL},
	    {"https://s3.test/b", "https://s3.test.example/b", NULL},
	    {"https://s3.test/b", "https://user@s3.test/b", NULL},
	    {"https://s3.test/b", "https://s3.amazonaws.com/b", NULL},
	    {"http://s3.amazonaws.com/b", "https://other.amazonaws.com/b",
		NULL},
	    {"http://s3.test/b", "ftp://s3.test/b", NULL}};
	char *url;
	size_t i;

	(void)unused;
	for (i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		url = s3_redirect_follow(cases[i].from, cases[i].to);
		assert_string_equal(url != NULL ? url : "",
		    cases[i].followed != NULL ? cases[i].followed : "");
		free(url);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_folder_gives_what_there_is_of_a_range),
	    cmocka_unit_test(a_server_gives_the_range_or_nothing),
	    cmocka_unit_test(a_signature_is_the_published_one),
	    cmocka_unit_test(a_redirect_stays_with_the_server)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
