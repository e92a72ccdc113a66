#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/json/string.h"
#include "rillctl/client/paging.h"
#include "rillctl/terminal/event.h"

#define PAGE       500
#define TIMEOUT_MS 10000

static void
go_to(struct ctl_walk *w, int64_t number)
{
	free(w->place);
	w->place = xasprintf("%" PRId64, number);
}

static int64_t
number_of_place(const struct ctl_walk *w)
{
	int64_t number;

	return json_int(slice_str(w->place), &number) ? number : -1;
}

/* A ctl_http_line_f.  If the rest of the page is lost, resume after it. */
static bool
handle_line(void *arg, struct slice line)
{
	struct ctl_walk *w = arg;
	struct ctl_event e;

	if (w->left == 0 || line.n == 0)
		return true;
	if (!ctl_event_parse(&e, line) || !w->on_event(w->arg, &e))
		return false;
	if (w->left > 0)
		w->left--;
	if (w->backwards && e.number == 0)
		w->left = 0;
	else
		go_to(w, w->backwards ? e.number - 1 : e.number + 1);
	return true;
}

/*
 * Follow the last response's link, past all that is hidden.  Only the place is
 * taken from it, since the node may know itself by another address:
 * <http://host/streams/NAME/PLACE/forward/20>; rel="next".  False: there is
 * none.
 */
static bool
follow_link(struct ctl_walk *w)
{
	const char *link = ctl_http_header(w->http, "Link"), *p, *end;
	int slashes = 0;

	if (link == NULL || strchr(link, '>') == NULL)
		return false;
	p = link + strcspn(link, "?>");
	while (p > link && slashes < 2)
		slashes += *--p == '/';
	end = p;
	while (p > link && p[-1] != '/')
		p--;
	free(w->place);
	w->place = xstrndup(p, (size_t)(end - p));
	return p > link;
}

static enum err
read_page(struct ctl_walk *w)
{
	int64_t n = w->left >= 0 && w->left < w->page ? w->left : w->page;
	char *path =
	    ctl_http_stream(slice_str(w->stream), "/%s/%s/%" PRId64 "%s",
		w->place, w->backwards ? "backward" : "forward", n,
		w->filter == NULL ? "" : w->filter);
	enum err e;

	w->call.path = path;
	e = ctl_http_call(w->http, &w->call);
	w->call.path = NULL;
	free(path);
	return e;
}

static enum err
read_pages(struct ctl_walk *w)
{
	enum err e;

	while (w->left != 0) {
		e = read_page(w);
		if (e == ERR_OK && !follow_link(w))
			return ERR_OK;
		if (e == ERR_OK && w->left != 0 && w->on_page != NULL &&
		    !w->on_page(w->arg, number_of_place(w)))
			return ERR_OK;
		/* Large events: a page has a limit in bytes, too. */
		if (e == ERR_TOO_LARGE && w->page > 1)
			w->page /= 2;
		else if (e != ERR_OK &&
			 !ctl_http_retry(w->http, &w->call, TIMEOUT_MS))
			return e;
	}
	return ERR_OK;
}

enum err
ctl_walk_read(struct ctl_walk *w)
{
	enum err e;

	w->call = (struct ctl_call){
	    .type = CTL_HTTP_LINES, .on_line = handle_line, .arg = w};
	w->page = PAGE;
	if (w->from < 0 && w->backwards)
		w->place = xstrdup("head");
	else
		go_to(w, MAX(w->from, 0));
	e = read_pages(w);
	w->from = number_of_place(w);
	free(w->place);
	w->place = NULL;
	return e;
}
