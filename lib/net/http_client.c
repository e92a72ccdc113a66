#include "config.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/buf.h"
#include "lib/logging/log.h"
#include "lib/net/host_roots.h"
#include "lib/net/http_client.h"

static pthread_once_t once = PTHREAD_ONCE_INIT;

static void
require_success(bool is_done)
{
	if (is_done)
		return;
	log_error("http", "cannot initialize libcurl");
	abort();
}

static void
init_library(void)
{
	require_success(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
}

/* A CURLOPT_WRITEFUNCTION. */
static size_t
add_to_body(char *bytes, size_t size, size_t n, void *body)
{
	if (body == NULL)
		return size * n;
	buf_add(body, bytes, size * n);
	return buf_failed(body) ? 0 : size * n;
}

void
http_client_collect(CURL *h, struct buf *body)
{
	curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, add_to_body);
	curl_easy_setopt(h, CURLOPT_WRITEDATA, body);
}

#if CURL_AT_LEAST_VERSION(7, 77, 0)
void
http_client_trust(CURL *h, struct slice pem)
{
	struct curl_blob blob = {
	    (void *)(uintptr_t)pem.p, pem.n, CURL_BLOB_COPY};

	curl_easy_setopt(h, CURLOPT_CAINFO_BLOB, &blob);
}
#else
/*
 * This libcurl takes only a file.  A copy of the handle may open it at any
 * later time, so each text keeps its file; a process sees few different ones.
 */
struct pem_file {
	struct pem_file *next;
	struct slice pem;
	int fd;
};

/* Returns a descriptor, or -1. */
static int
obtain_pem_file(struct slice pem)
{
	static struct pem_file *files;
	struct pem_file *f;
	int fd;

	for (f = files; f != NULL; f = f->next)
		if (slice_eq(f->pem, pem))
			return f->fd;
	if ((fd = memfd_create("authorities", MFD_CLOEXEC)) < 0)
		return -1;
	if (write(fd, pem.p, pem.n) != (ssize_t)pem.n) {
		close(fd);
		return -1;
	}
	f = xmalloc(sizeof(*f) + pem.n);
	*f = (struct pem_file){
	    files, slice(memcpy(f + 1, pem.p, pem.n), pem.n), fd};
	files = f;
	return fd;
}

/* Without a file, the path leads nowhere, and a transfer with TLS fails. */
void
http_client_trust(CURL *h, struct slice pem)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	char path[32];

	pthread_mutex_lock(&lock);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", obtain_pem_file(pem));
	pthread_mutex_unlock(&lock);
	curl_easy_setopt(h, CURLOPT_CAINFO, path);
}
#endif

/* libcurl takes only one file.  If ca_file is bad, it is left to say so. */
static void
add_host_file(CURL *h, const char *ca_file, const char *host_file)
{
	struct buf pem = {0};

	if (host_roots_append(&pem, ca_file) &&
	    host_roots_append(&pem, host_file) && !buf_failed(&pem))
		http_client_trust(h, buf_slice(&pem));
	buf_fini(&pem);
}

static void
set_trust(CURL *h, const struct http_policy *p)
{
	const struct host_roots *host = host_roots_find();

	/* If there are none, libcurl's error names the file that it expects. */
	if (host->file != NULL || host->folders != NULL) {
		curl_easy_setopt(h, CURLOPT_CAINFO, host->file);
		curl_easy_setopt(h, CURLOPT_CAPATH, host->folders);
	}
	if (p->ca_file != NULL && p->ca_file[0] != '\0') {
		curl_easy_setopt(h, CURLOPT_CAINFO, p->ca_file);
		if (p->only_ca_file)
			curl_easy_setopt(h, CURLOPT_CAPATH, NULL);
		else if (host->file != NULL && !host->is_file_in_folders)
			add_host_file(h, p->ca_file, host->file);
	}
	if (p->trusts_any) {
		curl_easy_setopt(h, CURLOPT_SSL_VERIFYPEER, 0L);
		curl_easy_setopt(h, CURLOPT_SSL_VERIFYHOST, 0L);
	}
}

/* The release that brought the options with names deprecated those with bits.
 */
static void
set_protocols(CURL *h, const struct http_policy *p)
{
#if CURL_AT_LEAST_VERSION(7, 85, 0)
	curl_easy_setopt(h, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(h, CURLOPT_REDIR_PROTOCOLS_STR,
	    p->stays_on_tls ? "https" : "http,https");
#else
	const long both = CURLPROTO_HTTP | CURLPROTO_HTTPS;

	curl_easy_setopt(h, CURLOPT_PROTOCOLS, both);
	curl_easy_setopt(h, CURLOPT_REDIR_PROTOCOLS,
	    p->stays_on_tls ? (long)CURLPROTO_HTTPS : both);
#endif
}

void
http_client_reset(CURL *h, const struct http_policy *p)
{
	char agent[64];

	snprintf(agent, sizeof(agent), "%s/" PACKAGE_VERSION,
	    p->program != NULL ? p->program : "rill");
	curl_easy_reset(h);
	curl_easy_setopt(h, CURLOPT_USERAGENT, agent);
	/* Otherwise libcurl uses SIGALRM, and ignores SIGPIPE during a call. */
	curl_easy_setopt(h, CURLOPT_NOSIGNAL, 1L);
	set_protocols(h, p);
	if (!p->uses_proxy)
		curl_easy_setopt(h, CURLOPT_PROXY, "");
	set_trust(h, p);
	http_client_collect(h, NULL);
}

CURL *
http_client_new(const struct http_policy *p)
{
	CURL *h;

	pthread_once(&once, init_library);
	h = curl_easy_init();
	require_success(h != NULL);
	http_client_reset(h, p);
	return h;
}

CURLM *
http_client_new_multi(void)
{
	CURLM *multi;

	pthread_once(&once, init_library);
	multi = curl_multi_init();
	require_success(multi != NULL);
	return multi;
}
