/*
 * entry - what an entry of a feed shows of an event, as JSON or XML.
 *
 * fcgi/openapi.json has the members in their order.
 * entry_json.c and entry_xml.c print them.
 */
#ifndef FCGI_HTTP_FORMATS_ENTRY_H
#define FCGI_HTTP_FORMATS_ENTRY_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/clock.h"
#include "store/events/page.h"

struct json_out;

/* In ascending order of how much is shown. */
enum embed {
	EMBED_NONE,
	EMBED_CONTENT,
	EMBED_RICH,
	EMBED_BODY,
	EMBED_PRETTY,
	EMBED_TRYHARDER
};

/* EMBED_NONE for what is unknown. */
enum embed embed_parse(struct slice);

struct entry_style {
	struct slice base;   /* what links begin with */
	struct slice stream; /* that of the feed */
	struct slice url;    /* its address, escaped */
	enum embed embed;
	struct slice group; /* of messages: their consumer group's address */
	bool is_document;   /* it stands alone, not in a feed */
};

/*
 * The event that an entry is titled by: its own, or a link's target, even if
 * that is not there.
 */
struct entry_place {
	struct slice stream;
	int64_t number;
};
struct entry_place entry_place(const struct entry *);

/*
 * Add the address of an event of this stream, up to its number.  In JSON it
 * needs no escapes, in XML only & does.
 */
void entry_add_url(
    struct buf *, struct slice stream, const struct entry_style *);

/* The parts in which two entries of the same stream differ. */
enum entry_part {
	ENTRY_NUMBER,
	ENTRY_UPDATED,
	ENTRY_ANSWER, /* the id that answers for a message */
	ENTRY_SUMMARY /* may need escapes, the others do not */
};

struct entry_parts {
	struct slice text[ENTRY_SUMMARY + 1];
	char number[BUF_INT_SIZE], updated[CLOCK_TEXT_SIZE],
	    answer[GUID_TEXT_LEN + 1];
};

/* The slices point into the struct itself, and into the entry. */
void entry_parts_print(struct entry_parts *, const struct entry *);

/* What escapes a text, such as json_escape(). */
typedef void entry_escape_f(struct buf *, struct slice);
void entry_add_part(struct buf *, const struct entry_parts *, enum entry_part,
    entry_escape_f *);

/*
 * Text that many entries have, with cuts where they differ.  Entries of a feed
 * that follow each other are mostly of one stream: what they have in common is
 * printed once.  Starts all zero.
 */
#define TEMPLATE_MAX_CUTS 8
struct template
{
	struct slice stream; /* of the last entry */
	struct buf text;
	struct {
		size_t at;
		enum entry_part part;
	} cuts[TEMPLATE_MAX_CUTS];
	unsigned int ncuts; /* 0: it has yet to be made */
};

/*
 * Whether the next entry, of this stream, is of the same stream as the last
 * one. If not, the text is forgotten.  The name is borrowed until the next
 * call.
 */
bool template_suits(struct template *, struct slice stream);

/* Another part comes where text ends now. */
void template_cut(struct template *, enum entry_part);

/* Add the text, with all parts; fails if the text did. */
void template_fill(const struct template *, struct buf *,
    const struct entry_parts *, entry_escape_f *);

/* Whether the entry holds the event itself. */
bool entry_has_content(const struct entry *, const struct entry_style *);

/* The entry itself, an object; with the template of its feed, or NULL. */
void entry_json_print(struct json_out *, const struct entry *,
    const struct entry_style *, struct template *);

/*
 * The object of event+json; and data as a value: itself if it is JSON, else as
 * a string.
 */
void entry_json_content(struct json_out *, const struct entry *);
void entry_json_data(struct json_out *, const struct event *);

/*
 * <entry>, with the template of its feed; or, as a document, without one,
 * <atom:entry> with its declaration.
 */
void entry_xml_print(struct buf *, const struct entry *,
    const struct entry_style *, struct template *);

/* The document of event+xml; and that of text/xml: the data alone. */
void entry_xml_event(struct buf *, const struct entry *);
void entry_xml_data(struct buf *, const struct event *);

#endif
