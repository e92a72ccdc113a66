#include "config.h"

#include "rillctl/client/http_perform.h"

#define FIRST_WAIT_MS 1
#define MAX_WAIT_MS   1000

static CURLcode
await_end(CURLM *multi)
{
	int running, ready, left, ms = FIRST_WAIT_MS;
	const CURLMsg *end;

	while (curl_multi_perform(multi, &running) == CURLM_OK && running > 0 &&
	       curl_multi_poll(multi, NULL, 0, ms, &ready) == CURLM_OK) {
		ms = ready > 0 ? FIRST_WAIT_MS : 2 * ms;
		if (ms > MAX_WAIT_MS)
			ms = MAX_WAIT_MS;
	}
	end = curl_multi_info_read(multi, &left);
	return end != NULL ? end->data.result : CURLE_OUT_OF_MEMORY;
}

CURLcode
ctl_transfer_run(CURLM **connections, CURL *easy)
{
	CURLcode code;

	if (*connections == NULL && (*connections = curl_multi_init()) == NULL)
		return CURLE_OUT_OF_MEMORY;
	if (curl_multi_add_handle(*connections, easy) != CURLM_OK)
		return CURLE_OUT_OF_MEMORY;
	code = await_end(*connections);
	curl_multi_remove_handle(*connections, easy);
	return code;
}
