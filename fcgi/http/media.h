/*
 * media - the content types that Rill speaks, and the choice among them.
 *
 * Header values in, a type out; see fcgi/openapi.json.  Some
 * types have two names, since KurrentDB renamed application/vnd.eventstore.* to
 * application/vnd.kurrent.*.
 */
#ifndef FCGI_HTTP_MEDIA_H
#define FCGI_HTTP_MEDIA_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/slice.h"

struct buf;

enum media {
	MEDIA_NONE = 0,
	MEDIA_STREAMDESC_JSON, /* never chosen by a wildcard */
	MEDIA_ATOM_XML,
	MEDIA_ATOM_JSON,
	MEDIA_TEXT_XML,
	MEDIA_XML,
	MEDIA_JSON,
	MEDIA_EVENT_XML,
	MEDIA_EVENT_JSON,
	MEDIA_EVENTS_XML,
	MEDIA_EVENTS_JSON,
	MEDIA_OCTETS,
	MEDIA_HTML,
	MEDIA_TEXT,
	MEDIA_COMPETING_XML,
	MEDIA_COMPETING_JSON,
	MEDIA_EVENT_STREAM,
	MEDIA_NDJSON,
	MEDIA_CLOUD_EVENT,
	MEDIA_CLOUD_BATCH,
	MEDIA_CLOUD_BINARY, /* its attributes in headers */
	MEDIA_GRPC
};

/* The types a route takes or gives. */
struct media_list {
	const enum media *types; /* the preferred first */
	size_t n;
	enum media any; /* one of types, if Accept is absent or allows any */
};

extern const struct media_list media_feed;         /* feed GETs */
extern const struct media_list media_live;         /* the same, and live */
extern const struct media_list media_event;        /* event and metadata GETs */
extern const struct media_list media_atom;         /* stream POST and DELETE */
extern const struct media_list media_atom_nobatch; /* POST .../incoming/{id} */
extern const struct media_list media_info;         /* /info, /ping */
extern const struct media_list media_gossip;       /* /gossip */
extern const struct media_list media_stats;        /* /stats */
extern const struct media_list media_jx;        /* users, subscription admin */
extern const struct media_list media_json;      /* and nothing else */
extern const struct media_list media_lines;     /* of JSON */
extern const struct media_list media_competing; /* messages of a group */
extern const struct media_list media_parked;    /* a feed of its parked ones */
extern const struct media_list media_grpc;      /* calls */

bool media_is_listed(const struct media_list *, enum media);

struct media_choice {
	enum media type;
	bool kurrent; /* asked for under its kurrent name */
};

/*
 * The names of its types, for a sentence: "a, b or c".  Without that of the
 * description document, which is of use to nobody who did not look for it.
 */
void media_list_print(struct buf *, const struct media_list *);

/*
 * Choose what to answer with.  format is the query parameter's value and
 * beats accept, the Accept header; either may be empty, which is none.
 * The best q wins, then the more specific item, then the list's order; an
 * item that cannot be read is skipped, as are those behind the 32nd, and
 * q=0 excludes.  False, *out untouched, when nothing offered will do: 406.
 */
bool media_of_response(const struct media_list *, struct slice accept,
    struct slice format, struct media_choice *out);

/*
 * The type of a body by its Content-Type.  MEDIA_NONE when that is empty,
 * not on the list, or has a charset other than UTF-8 (for octet-stream:
 * any charset): 415.
 */
enum media media_of_request(
    const struct media_list *, struct slice content_type);

/*
 * What is wrong with the charset of a Content-Type, a sentence; NULL: nothing.
 */
const char *media_charset_fault(struct slice content_type);

/*
 * Whether who sent this Accept wants server-sent events, as browsers'
 * EventSource does, which gives up for good when it is refused for a moment.
 */
bool media_is_for_live(struct slice accept);

/* The same, or a type in which a feed may be waited for with ?timeout. */
bool media_may_wait(struct slice accept);

/* Whether it is one of the XML types of events and feeds. */
bool media_is_xml(enum media);

/* The name as it was asked for, static; the type is not MEDIA_NONE. */
const char *media_name(struct media_choice);

/* Likewise, with "; charset=utf-8" but for octet-stream. */
const char *media_content_type(struct media_choice);

#endif
