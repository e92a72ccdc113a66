/*
 * group_doc - what is told of consumer groups, in JSON or XML.
 *
 * Members and their order are the reference's; JSON has a few more.
 */
#ifndef FCGI_HTTP_FORMATS_GROUP_DOC_H
#define FCGI_HTTP_FORMATS_GROUP_DOC_H

#include <stdbool.h>

#include "fcgi/http/formats/json_out.h"
#include "lib/buf.h"
#include "store/groups/status.h"

struct subscription_doc {
	struct json_out out;
	struct slice base; /* what links begin with */
	bool is_xml;
};

/* The address of a group, escaped. */
void subscription_doc_url(
    struct buf *, struct slice base, struct slice stream, struct slice name);

/* All of one group, as a document. */
void subscription_doc_detail(struct subscription_doc *, const struct status *);

/* Its messages in flight, in JSON. */
void subscription_doc_in_flight(
    struct subscription_doc *, const struct status *);

/* A list, with a summary of each. */
void subscription_doc_begin_list(struct subscription_doc *);
void subscription_doc_add(struct subscription_doc *, const struct status *);
void subscription_doc_end_list(struct subscription_doc *);

/* The same list as a page, which counts streams, not groups. */
struct subscription_page {
	int64_t offset, count, total;
};
void subscription_doc_begin_page(struct subscription_doc *);
void subscription_doc_end_page(
    struct subscription_doc *, const struct subscription_page *);

/* A document that is one string. */
void subscription_doc_string(struct subscription_doc *, const char *word);

/* What came of a command: the reference's name for it, and a sentence. */
void subscription_doc_result(
    struct subscription_doc *, const char *result, const char *reason);

#endif
