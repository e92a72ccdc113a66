#include "config.h"

#include "gateway/gateway.h"
#include "gateway/listen_socket.h"

#define BACKLOG 4096

static bool
listen_at(struct gateway *g, uv_tcp_t *listener, const struct port *port,
    uv_connection_cb on_connection)
{
	struct sockaddr_storage s = endpoint_socket_address(&port->at);
	const char *topic = port->is_tcp ? "tcp" : "listen";
	char where[ENDPOINT_TEXT_SIZE];
	int error;

	endpoint_print(where, &port->at);
	uv_tcp_init(&g->loop, listener);
	listener->data = g;
	error = uv_tcp_bind(listener, (struct sockaddr *)&s, 0);
	if (error == 0)
		error =
		    uv_listen((uv_stream_t *)listener, BACKLOG, on_connection);
	if (error == 0)
		log_info(topic, "address=%s", where);
	else if (port->is_optional)
		log_warn(topic,
		    "address=%s error=\"%s\"; the TCP protocol is disabled; "
		    "use --tcp to choose another address",
		    where, uv_strerror(error));
	else
		log_error(topic, "address=%s error=\"%s\"", where,
		    uv_strerror(error));
	return error == 0 || port->is_optional;
}

bool
listen_socket_open_all(struct gateway *g, uv_connection_cb on_connection)
{
	const struct options *o = g->options;
	size_t i;

	for (i = 0; i < o->nports; i++)
		if (!listen_at(
			g, &g->listeners[i], &o->ports[i], on_connection))
			return false;
	return true;
}
