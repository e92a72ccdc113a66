#include "config.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>

#include "gateway/options.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/memory_limit.h"
#include "lib/option.h"

#define NUMBER_DIGITS 9

const char options_usage[] =
    "usage: rill-gateway [OPTION]... --workers SOCKET...\n"
    "\n"
    "Accept HTTP/2 (as used by gRPC clients) and Event Store's TCP protocol,\n"
    "and pass each request to a worker.  Runs in the foreground; SIGTERM\n"
    "stops it, and SIGHUP reloads its certificate.\n"
    "\n"
    "  --workers SOCKET...        the workers' Unix sockets\n"
    "  --listen ADDRESS:PORT      listen on this address; can be repeated;\n"
    "                             default 127.0.0.1:2113\n"
    "  --tcp ADDRESS:PORT         the same for the TCP protocol, or off;\n"
    "                             default 127.0.0.1:1113 if free. After\n"
    "                             either port, each ,proxy=ADDRESS[/BITS]\n"
    "                             names who must send a PROXY protocol\n"
    "                             header\n"
    ",proxy=ADDRESS[/BITS]\n"
    "                             names who must send a PROXY protocol header\n"
    "  --config FILE              the node's rill.json; with a tls section,\n"
    "                             each port uses TLS unless ,tls=off follows\n"
    "                             it\n"
    "  --http SOCKET              pass HTTP/1.1 connections to a web server\n"
    "  --http URL                 refer HTTP/1.1 clients to this URL\n"
    "  --insecure                 give everyone full access over gRPC and\n"
    "                             TCP; requires loopback addresses\n"
    "  --max-connections N        open connections; default 16384, or half\n"
    "                             of the limit on open files. More wait\n"
    "  --max-calls N              concurrent calls and subscriptions per\n"
    "                             connection; default 1000\n"
    "  --max-unread MIB           total size of buffered requests, and\n"
    "                             that of responses; default 256\n"
    "  --max-handshakes N         concurrent TLS handshakes; default 1024\n"
    "  --handshake-timeout SECONDS\n"
    "                             how long each can take; default 10, and at\n"
    "                             most 2 while others wait\n"
    "  --silence-timeout SECONDS  how long a new connection can stay silent;\n"
    "                             default 60\n"
    "  --ping-interval SECONDS    when a silent HTTP/2 client is pinged;\n"
    "                             default: the ping timeout\n"
    "  --ping-timeout SECONDS     how long it has to reply; default 20\n"
    "  --heartbeat-interval SECONDS\n"
    "                             when an idle TCP client gets a heartbeat;\n"
    "                             default: half of the silence timeout\n"
    "  --heartbeat-timeout SECONDS\n"
    "                             how long it has to reply; same default.\n"
    "                             These four options take fractions\n"
    "  --request-timeout SECONDS  how long to wait for more of a request,\n"
    "                             except in bidirectional calls; default 120\n"
    "  --stall-timeout SECONDS    how long a TCP client that reads nothing\n"
    "                             can keep others waiting; default 20\n"
    "  --dry-run                  check the options and the certificate,\n"
    "                             and exit without listening\n"
    "  --help                     show this help and exit\n"
    "  --version                  show the version and exit\n";

enum option_code {
	OPTION_WORKERS = 'w',
	OPTION_LISTEN = 'l',
	OPTION_TCP = 'p',
	OPTION_HTTP = 't',
	OPTION_INSECURE = 'i',
	OPTION_CONNECTIONS = 'c',
	OPTION_CALLS = 'm',
	OPTION_UNREAD = 'u',
	OPTION_SILENCE = 's',
	OPTION_PING = 'g',
	OPTION_PING_INTERVAL = 'G',
	OPTION_HEARTBEAT = 'b',
	OPTION_HEARTBEAT_INTERVAL = 'B',
	OPTION_REQUEST = 'r',
	OPTION_STALL = 'a',
	OPTION_CONFIG = 'f',
	OPTION_HANDSHAKES = 'k',
	OPTION_HANDSHAKE = 'd',
	OPTION_DRY_RUN = 'n',
	OPTION_HELP = 'h',
	OPTION_VERSION = 'v',
	OPTION_OTHER_WORD = 1 /* by getopt_long(), which then keeps the order */
};

static const struct option known_options[] = {
    {"workers", required_argument, NULL, OPTION_WORKERS},
    {"listen", required_argument, NULL, OPTION_LISTEN},
    {"tcp", required_argument, NULL, OPTION_TCP},
    {"http", required_argument, NULL, OPTION_HTTP},
    {"insecure", no_argument, NULL, OPTION_INSECURE},
    {"max-connections", required_argument, NULL, OPTION_CONNECTIONS},
    {"max-calls", required_argument, NULL, OPTION_CALLS},
    {"max-unread", required_argument, NULL, OPTION_UNREAD},
    {"silence-timeout", required_argument, NULL, OPTION_SILENCE},
    {"ping-timeout", required_argument, NULL, OPTION_PING},
    {"ping-interval", required_argument, NULL, OPTION_PING_INTERVAL},
    {"heartbeat-timeout", required_argument, NULL, OPTION_HEARTBEAT},
    {"heartbeat-interval", required_argument, NULL, OPTION_HEARTBEAT_INTERVAL},
    {"request-timeout", required_argument, NULL, OPTION_REQUEST},
    {"stall-timeout", required_argument, NULL, OPTION_STALL},
    {"config", required_argument, NULL, OPTION_CONFIG},
    {"max-handshakes", required_argument, NULL, OPTION_HANDSHAKES},
    {"handshake-timeout", required_argument, NULL, OPTION_HANDSHAKE},
    {"dry-run", no_argument, NULL, OPTION_DRY_RUN},
    {"help", no_argument, NULL, OPTION_HELP},
    {"version", no_argument, NULL, OPTION_VERSION},
    {NULL, 0, NULL, 0},
};

static bool
usage_error(const char *what, const char *value)
{
	fprintf(stderr, "rill-gateway: %s: %s\n", value, what);
	return false;
}

/* False: it is no number from 1 to max. */
static bool
read_number(const char *text, uint32_t max, uint32_t *number)
{
	uint32_t n = 0;
	size_t i;

	for (i = 0; text[i] >= '0' && text[i] <= '9' && i < NUMBER_DIGITS; i++)
		n = n * 10 + (uint32_t)(text[i] - '0');
	*number = n;
	return text[i] == '\0' && n > 0 && n <= max;
}

/* What follows a comma in --listen or --tcp. */
static bool
parse_port_setting(struct port *port, struct slice setting)
{
	struct network net;

	if (slice_is(setting, "tls=off"))
		return port->is_plain = true;
	if (!slice_is(slice_take(&setting, '='), "proxy"))
		return false;
	port->names_proxies = true;
	if (slice_is(setting, "none"))
		return true;
	if (!network_read(&net, setting))
		return false;
	port->proxies =
	    xrealloc(port->proxies, (port->nproxies + 1) * sizeof(net));
	port->proxies[port->nproxies++] = net;
	return true;
}

static bool
add_port(struct options *o, const char *text, struct port kind)
{
	struct slice rest = slice_str(text), first = slice_take(&rest, ',');
	char at[ENDPOINT_TEXT_SIZE + 1];
	struct port *port;

	snprintf(at, sizeof(at), "%.*s", (int)first.n, first.p);
	if (first.n >= sizeof(at) || !endpoint_read(&kind.at, at))
		return usage_error("expected ADDRESS:PORT", text);
	o->ports = xrealloc(o->ports, (o->nports + 1) * sizeof(*o->ports));
	port = &o->ports[o->nports++];
	*port = kind;
	while (rest.n > 0)
		if (!parse_port_setting(port, slice_take(&rest, ',')))
			return usage_error(
			    "expected proxy=ADDRESS[/BITS], "
			    "proxy=none or tls=off after each comma",
			    text);
	return true;
}

static bool
add_worker(struct options *o, char *path)
{
	o->workers =
	    xrealloc(o->workers, (o->nworkers + 1) * sizeof(*o->workers));
	o->workers[o->nworkers++] = path;
	return true;
}

static bool
parse_http(struct options *o, const char *where)
{
	bool is_url = slice_starts(slice_str(where), "http://") ||
		      slice_starts(slice_str(where), "https://");

	option_set(is_url ? &o->http_url : &o->http_socket, "http", where);
	return true;
}

static bool
parse_limit(uint32_t *limit, uint32_t unit, const char *text)
{
	uint32_t n;

	if (!read_number(text, UINT32_MAX / unit, &n))
		return usage_error("not a number, or out of range", text);
	*limit = n * unit;
	return true;
}

/* Seconds, which may have a fraction. */
static bool
parse_duration(uint32_t *ms, const char *text)
{
	char *end;
	double rounded = strtod(text, &end) * 1000 + 0.5;

	if (text[strspn(text, "0123456789.")] != '\0' || *end != '\0' ||
	    rounded < 1 || rounded > UINT32_MAX)
		return usage_error("not a number, or out of range", text);
	*ms = (uint32_t)rounded;
	return true;
}

static bool
parse_option(struct options *o, int code, char *value)
{
	switch ((enum option_code)code) {
	case OPTION_WORKERS:
		return add_worker(o, value);
	case OPTION_LISTEN:
		o->names_http = true;
		return add_port(o, value, (struct port){0});
	case OPTION_TCP:
		o->names_tcp = true;
		return strcmp(value, "off") == 0 ||
		       add_port(o, value, (struct port){.is_tcp = true});
	case OPTION_HTTP:
		return parse_http(o, value);
	case OPTION_DRY_RUN:
		return o->is_dry_run = true;
	case OPTION_INSECURE:
		return o->is_insecure = true;
	case OPTION_CONNECTIONS:
		return parse_limit(&o->max_connections, 1, value);
	case OPTION_CALLS:
		return parse_limit(&o->max_calls, 1, value);
	case OPTION_UNREAD:
		return parse_limit(&o->max_unread_mib, 1, value);
	case OPTION_SILENCE:
		return parse_limit(&o->silence_ms, 1000, value);
	case OPTION_PING:
		return parse_duration(&o->ping.timeout_ms, value);
	case OPTION_PING_INTERVAL:
		return parse_duration(&o->ping.interval_ms, value);
	case OPTION_HEARTBEAT:
		return parse_duration(&o->heartbeat.timeout_ms, value);
	case OPTION_HEARTBEAT_INTERVAL:
		return parse_duration(&o->heartbeat.interval_ms, value);
	case OPTION_REQUEST:
		return parse_limit(&o->request_ms, 1000, value);
	case OPTION_STALL:
		return parse_limit(&o->stall_ms, 1000, value);
	case OPTION_CONFIG:
		option_set(&o->config, "config", value);
		return true;
	case OPTION_HANDSHAKES:
		return parse_limit(&o->max_handshakes, 1, value);
	case OPTION_HANDSHAKE:
		return parse_limit(&o->handshake_ms, 1000, value);
	case OPTION_OTHER_WORD:
	case OPTION_HELP:
	case OPTION_VERSION:
		break;
	}
	fputs(options_usage, stderr);
	return false;
}

/* Whether the options go together. */
static bool
check_options(struct options *o)
{
	size_t i;

	if (o->nworkers == 0)
		return usage_error(
		    "at least one socket is required; see --help", "--workers");
	if (!o->names_http)
		add_port(o, "127.0.0.1:2113", (struct port){0});
	if (!o->names_tcp)
		add_port(o, "127.0.0.1:1113",
		    (struct port){.is_tcp = true, .is_optional = true});
	for (i = 0; i < o->nports && o->is_insecure; i++)
		if (!endpoint_is_loopback(&o->ports[i].at))
			return usage_error(
			    "this would give other machines full "
			    "access; --listen and --tcp must be on "
			    "a loopback address, such as 127.0.0.1",
			    "--insecure");
	return true;
}

static bool
is_limit(int code)
{
	return code == OPTION_CONNECTIONS || code == OPTION_CALLS ||
	       code == OPTION_UNREAD || code == OPTION_SILENCE ||
	       code == OPTION_PING || code == OPTION_PING_INTERVAL ||
	       code == OPTION_HEARTBEAT || code == OPTION_HEARTBEAT_INTERVAL ||
	       code == OPTION_REQUEST || code == OPTION_STALL ||
	       code == OPTION_HANDSHAKES || code == OPTION_HANDSHAKE;
}

static void
complete_keep_alive(struct options *o)
{
	if (o->ping.interval_ms == 0)
		o->ping.interval_ms = o->ping.timeout_ms;
	if (o->heartbeat.interval_ms == 0)
		o->heartbeat.interval_ms = o->silence_ms / 2;
	if (o->heartbeat.timeout_ms == 0)
		o->heartbeat.timeout_ms = o->silence_ms / 2;
}

enum options_action
options_read(struct options *o, int argc, char **argv)
{
	const char *given[ARRAY_SIZE(known_options)] = {0};
	int code, row, last = 0;

	*o = (struct options){.max_connections = 16384,
	    .max_calls = 1000,
	    .max_unread_mib = memory_limit_budget(256, 8),
	    .silence_ms = 60000,
	    .ping.timeout_ms = 20000,
	    .request_ms = 120000,
	    .stall_ms = 20000,
	    .max_handshakes = 1024,
	    .handshake_ms = 10000};
	optind = 0; /* glibc's way to start over */
	while (
	    (code = getopt_long(argc, argv, "-", known_options, &row)) != -1) {
		if (code == OPTION_HELP)
			return OPTIONS_HELP;
		if (code == OPTION_VERSION)
			return OPTIONS_VERSION;
		/* --workers takes all words up to the next option. */
		if (code == OPTION_OTHER_WORD && last == OPTION_WORKERS)
			code = OPTION_WORKERS;
		if (is_limit(code))
			option_set(
			    &given[row], known_options[row].name, optarg);
		if (!parse_option(o, code, optarg))
			return OPTIONS_WRONG;
		last = code;
	}
	complete_keep_alive(o);
	return check_options(o) ? OPTIONS_RUN : OPTIONS_WRONG;
}

void
options_fini(struct options *o)
{
	size_t i;

	for (i = 0; i < o->nports; i++)
		free(o->ports[i].proxies);
	free(o->ports);
	free(o->workers);
}
