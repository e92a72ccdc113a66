#include "config.h"

#include <stdlib.h>
#include <strings.h>

#include "lib/alloc.h"
#include "lib/net/response_headers.h"

struct response_header {
	struct response_header *older;
	char *name, *value;
};

static char *
copy_trimmed(struct slice text)
{
	text = slice_trim(text);
	return xstrndup(text.p, text.n);
}

/* A line that begins with a blank continues the one before it. */
static void
unfold(struct response_header *h, struct slice more)
{
	char *joined = xasprintf("%s %.*s", h->value, (int)more.n, more.p);

	free(h->value);
	h->value = copy_trimmed(slice_str(joined));
	free(joined);
}

void
response_headers_add(struct response_headers *all, struct slice line)
{
	const size_t colon = slice_find(line, ':');
	struct response_header *h;

	if (slice_starts(line, "HTTP/")) {
		response_headers_fini(all);
		return;
	}
	if (slice_trim(line).n == 0 || ++all->n > RESPONSE_HEADERS_MAX ||
	    (all->bytes += line.n) > RESPONSE_HEADERS_MAX_BYTES)
		return;
	if (slice_is_blank_at(line, 0)) {
		if (all->newest != NULL)
			unfold(all->newest, slice_trim(line));
	} else if (colon < line.n) {
		h = xmalloc(sizeof(*h));
		*h = (struct response_header){all->newest,
		    xstrndup(line.p, colon),
		    copy_trimmed(slice_from(line, colon + 1))};
		all->newest = h;
	}
}

/* A CURLOPT_HEADERFUNCTION. */
static size_t
on_line(char *p, size_t size, size_t n, void *all)
{
	response_headers_add(all, slice(p, size * n));
	return size * n;
}

void
response_headers_collect(struct response_headers *all, CURL *easy)
{
	response_headers_fini(all);
	curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_line);
	curl_easy_setopt(easy, CURLOPT_HEADERDATA, all);
}

const char *
response_headers_find(const struct response_headers *all, const char *name)
{
	const struct response_header *h;
	const char *value = NULL;

	for (h = all->newest; h != NULL; h = h->older)
		if (strcasecmp(h->name, name) == 0)
			value = h->value;
	return value;
}

void
response_headers_fini(struct response_headers *all)
{
	struct response_header *h;

	while ((h = all->newest) != NULL) {
		all->newest = h->older;
		free(h->name);
		free(h->value);
		free(h);
	}
	*all = (struct response_headers){0};
}
