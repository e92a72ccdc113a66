#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/bucket/http_call.h"
#include "lib/bucket/s3_redirect.h"

/* Each part is for curl_free(), and NULL if the URL lacks it. */
struct location {
	char *scheme, *user, *host, *port, *path;
};

static bool
parse_location(struct location *l, const char *text)
{
	CURLU *url = curl_url();

	if (url != NULL &&
	    curl_url_set(url, CURLUPART_URL, text, 0) == CURLUE_OK) {
		curl_url_get(url, CURLUPART_SCHEME, &l->scheme, 0);
		curl_url_get(url, CURLUPART_USER, &l->user, 0);
		curl_url_get(url, CURLUPART_HOST, &l->host, 0);
		curl_url_get(url, CURLUPART_PORT, &l->port, 0);
		curl_url_get(url, CURLUPART_PATH, &l->path, CURLU_URLDECODE);
	}
	curl_url_cleanup(url);
	return l->scheme != NULL && l->host != NULL && l->path != NULL;
}

static void
free_location(struct location *l)
{
	curl_free(l->scheme);
	curl_free(l->user);
	curl_free(l->host);
	curl_free(l->port);
	curl_free(l->path);
}

static bool
is_in_domain(const char *host, const char *domain)
{
	const size_t n = strlen(host), m = strlen(domain);

	return n >= m && strcasecmp(host + n - m, domain) == 0 &&
	       (n == m || host[n - m - 1] == '.');
}

/* Only TLS shows that a redirect is AWS's own. */
static bool
is_aws(const struct location *l)
{
	return strcmp(l->scheme, "https") == 0 &&
	       (is_in_domain(l->host, "amazonaws.com") ||
		   is_in_domain(l->host, "amazonaws.com.cn"));
}

static bool
is_same_server(const struct location *from, const struct location *to)
{
	if (to->user != NULL || (strcmp(to->scheme, "https") != 0 &&
				    strcmp(to->scheme, from->scheme) != 0))
		return false;
	return is_in_domain(to->host, from->host) ||
	       (is_aws(from) && is_aws(to));
}

char *
s3_redirect_follow(const char *from, const char *location)
{
	struct location old = {0}, to = {0};
	struct buf url = {0};
	char *text = NULL;

	if (parse_location(&old, from) && parse_location(&to, location) &&
	    is_same_server(&old, &to)) {
		buf_printf(&url, "%s://%s", to.scheme, to.host);
		if (to.port != NULL)
			buf_printf(&url, ":%s", to.port);
		http_call_escape(&url, to.path, "/");
		text = buf_failed(&url) ? NULL : xstrndup(url.p, url.n);
	}
	buf_fini(&url);
	free_location(&old);
	free_location(&to);
	return text;
}
