#include "config.h"

#include "gateway/connection.h"
#include "gateway/fastcgi.h"

void
connection_read_buffer(uv_handle_t *h, size_t n, uv_buf_t *b)
{
	static char shared[CONNECTION_READ_SIZE];

	(void)h;
	(void)n;
	*b = uv_buf_init(shared, sizeof(shared));
}

struct endpoint
connection_client(const uv_tcp_t *tcp)
{
	struct sockaddr_storage s = {0};
	int n = sizeof(s);

	uv_tcp_getpeername(tcp, (struct sockaddr *)&s, &n);
	return endpoint_of(&s);
}

struct endpoint
connection_server(const uv_tcp_t *tcp)
{
	struct sockaddr_storage s = {0};
	int n = sizeof(s);

	uv_tcp_getsockname(tcp, (struct sockaddr *)&s, &n);
	return endpoint_of(&s);
}

void
connection_add_parameters(struct buf *b, const uv_tcp_t *tcp)
{
	struct endpoint client = connection_client(tcp);
	char address[ADDRESS_TEXT_SIZE], port[BUF_INT_SIZE];

	address_print(address, &client.address);
	fastcgi_add_string(b, "REMOTE_ADDR", address);
	fastcgi_add_pair(b, slice_str("REMOTE_PORT"),
	    slice(port, buf_print_int(port, client.port)));
	fastcgi_add_string(b, "SERVER_PROTOCOL", "HTTP/2.0");
	fastcgi_add_string(b, "SERVER_SOFTWARE", "rill-gateway");
	fastcgi_add_string(b, "GATEWAY_INTERFACE", "CGI/1.1");
}
