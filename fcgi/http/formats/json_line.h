/*
 * json_line - an event as one line of JSON.
 *
 * See fcgi/openapi.json.  Data and metadata that are JSON appear as they were
 * sent, except that line breaks between tokens become blanks.  Bytes that are
 * not text appear as Base64, under another name.
 */
#ifndef FCGI_HTTP_FORMATS_JSON_LINE_H
#define FCGI_HTTP_FORMATS_JSON_LINE_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct entry;
struct page;

/*
 * The event that the entry shows, which has this number in its feed.  is_exact:
 * where an append of the line would store other bytes, it includes the bytes
 * too.
 */
void json_line_print(
    struct buf *, const struct entry *, int64_t number, bool is_exact);

/* The exact line for a message of a consumer group, with its "messageId". */
void json_line_print_message(
    struct buf *, const struct entry *, int64_t number);

/*
 * Print the page's events as an array, a line each; "number" is the position.
 */
void json_line_print_array(struct buf *, struct page *);

#endif
