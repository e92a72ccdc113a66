/*
 * http_perform - curl_easy_perform() without its naps.
 *
 * Over HTTP/2, libcurl 7.88 may have the end of a response in its own buffer
 * and wait for the socket all the same, for up to a second.  So a socket that
 * has just fallen silent is waited for only briefly, and then ever longer.
 */
#ifndef RILLCTL_CLIENT_HTTP_PERFORM_H
#define RILLCTL_CLIENT_HTTP_PERFORM_H

#include <curl/curl.h>

/*
 * Returns what curl_easy_perform() would.  *connections, NULL at first, keeps
 * them for the next transfer; the caller ends it with curl_multi_cleanup().
 */
CURLcode ctl_transfer_run(CURLM **connections, CURL *easy);

#endif
