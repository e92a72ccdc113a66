/*
 * tree - one XML element with all that is in it, and the JSON it means.
 *
 * The JSON is Newtonsoft's (JsonConvert.SerializeXmlNode): an element with text
 * only is a string, an empty one null, any other an object; attributes are its
 * members "@name", text beside elements is its member "#text", a name that
 * comes again makes an array at the place of the first.  In names _x0024_ means
 * a $.  Text that is only blanks is layout, and nothing unless it is CDATA.
 */
#ifndef FCGI_HTTP_FORMATS_XML_TREE_H
#define FCGI_HTTP_FORMATS_XML_TREE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/http/formats/xml/parse.h"
#include "lib/buf.h"
#include "lib/err.h"

struct xml_node; /* opaque */

/* Starts as {.max_bytes = ...}, and with xml_tree_reset(). */
struct xml_tree {
	size_t max_bytes; /* in: that the JSON of a tree may have */
	size_t least;     /* it has at least so many */
	struct buf bytes; /* names and texts */
	struct xml_node *nodes;
	uint32_t n, size;
	uint32_t open[XML_MAX_DEPTH];
	unsigned int depth;
	size_t run, piece; /* where in bytes the text starts that grows */
	bool run_counts, piece_counts;
};

void xml_tree_fini(struct xml_tree *);

/* Start, or start again: forget what is in it, keep the memory. */
void xml_tree_reset(struct xml_tree *);

/*
 * What is read, in the order of the document; the first element opened is
 * the tree's own.  At most XML_MAX_DEPTH elements are open, and every
 * one is closed.  Attributes are as a struct xml_handler has them.  All of it
 * is UTF-8, and copied.  ERR_TOO_LARGE, ERR_NO_MEMORY.
 */
enum err xml_tree_open(
    struct xml_tree *, const char *name, const char *const *atts);
enum err xml_tree_add_text(struct xml_tree *, struct slice, bool is_cdata);
enum err xml_tree_close(struct xml_tree *);

/*
 * Whether the tree's own element, which has been closed, has only text, or
 * nothing.  *text is borrowed until the next call.
 */
bool xml_tree_text(const struct xml_tree *, struct slice *text);

/*
 * Add its JSON, compact; whether memory lasted, the buf knows.  False: it
 * nests deeper than JSON_DEPTH_MAX, and the buf's end is of no use.
 */
bool xml_tree_print(const struct xml_tree *, struct buf *);

/*
 * All of this for a small document: add to json what its root element means;
 * json_parse() accepts it.  ERR_INVALID: why says more.  ERR_NO_MEMORY.
 */
enum err xml_tree_read(
    struct buf *json, struct slice text, char why[XML_WHY_SIZE]);

#endif
