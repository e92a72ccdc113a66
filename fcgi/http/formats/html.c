#include "config.h"

#include "fcgi/http/formats/html.h"
#include "fcgi/http/formats/xml/out.h"

void
html_print(
    struct buf *b, struct slice title, struct slice base, struct slice path)
{
	buf_add_str(b, "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n"
		       "<meta charset=\"utf-8\">\n<title>");
	xml_out_text(b, title);
	buf_add_str(b, "</title>\n</head>\n<body>\n<p><a href=\"");
	xml_out_text(b, base);
	buf_add_str(b, "/web/index.html#");
	xml_out_text(b, path);
	buf_add_str(b, "\">");
	xml_out_text(b, title);
	buf_add_str(b, "</a></p>\n</body>\n</html>\n");
}
