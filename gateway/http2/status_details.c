#include "config.h"

#include <nettle/base64.h>
#include <stdlib.h>

#include "gateway/http2/status_details.h"
#include "lib/alloc.h"
#include "lib/buf.h"
#include "protocol/records.pb-c.h"

void
status_details_add_line(struct buf *lines, int code, const char *message)
{
	Pb__ErrorStatus status = PB__ERROR_STATUS__INIT;
	uint8_t *packed;
	char *to;
	size_t n;

	status.code = code;
	status.message.data = (uint8_t *)(uintptr_t)message;
	status.message.len = strlen(message);
	packed = xmalloc(protobuf_c_message_get_packed_size(&status.base));
	n = protobuf_c_message_pack(&status.base, packed);
	buf_add_str(lines, "grpc-status-details-bin: ");
	if ((to = buf_room(lines, BASE64_ENCODE_RAW_LENGTH(n))) != NULL) {
		base64_encode_raw(to, n, packed);
		buf_end(lines, to + (n * 8 + 5) / 6); /* without padding */
	}
	buf_add_char(lines, '\n');
	free(packed);
}
