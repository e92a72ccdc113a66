/*
 * stats_stream - the node's statistics as events in $stats-HOST:PORT.
 *
 * Of a node's workers, the one that has locked DATA/stats.lock writes them.
 */
#ifndef FCGI_WORKER_STATS_STREAM_H
#define FCGI_WORKER_STATS_STREAM_H

struct server;

/*
 * Write one every stats_stream_seconds until the server stops; if that is 0,
 * return at once.  Failures are logged.
 */
void stats_stream_run(struct server *);

#endif
