/*
 * group_doc - documents about consumer groups, in JSON or XML.
 *
 * Members and their order are the reference's; JSON has a few more.
 */
#ifndef FCGI_HTTP_FORMATS_GROUP_DOC_H
#define FCGI_HTTP_FORMATS_GROUP_DOC_H

#include <stdbool.h>

#include "fcgi/http/formats/json_out.h"
#include "lib/buf.h"
#include "store/groups/status.h"

struct group_doc {
	struct json_out out;
	struct slice base; /* what links begin with */
	bool is_xml;
};

/* The address of a group, escaped. */
void group_doc_url(
    struct buf *, struct slice base, struct slice stream, struct slice name);

/* All of one group, as a document. */
void group_doc_detail(struct group_doc *, const struct status *);

/* Its messages in flight, in JSON. */
void group_doc_in_flight(struct group_doc *, const struct status *);

/* A list, with a summary of each. */
void group_doc_begin_list(struct group_doc *);
void group_doc_add(struct group_doc *, const struct status *);
void group_doc_end_list(struct group_doc *);

/* The same list as a page, which counts streams, not groups. */
struct group_doc_page {
	int64_t offset, count, total;
};
void group_doc_begin_page(struct group_doc *);
void group_doc_end_page(struct group_doc *, const struct group_doc_page *);

/* A document that is one string. */
void group_doc_string(struct group_doc *, const char *word);

/* The result of a command: the reference's name for it, and a sentence. */
void group_doc_result(
    struct group_doc *, const char *result, const char *reason);

#endif
