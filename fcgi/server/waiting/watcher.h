/*
 * watcher - detects when suspended requests are due.
 *
 * One thread sleeps until a stream that somebody waits for has moved or a time
 * is up, another until a web server has closed a connection.  Nothing here is
 * touched while nobody writes, but by a timer.
 */
#ifndef FCGI_SERVER_WAITING_WATCHER_H
#define FCGI_SERVER_WAITING_WATCHER_H

#include "fcgi/server/waiting/suspension.h"

struct watcher;

/*
 * Called once for each request.  The watcher has forgotten it then, and holds a
 * mutex.
 */
typedef void watcher_found_f(struct request *, enum due);

/*
 * Make one for at most max requests at a time.  ERR_IO: the system refused a
 * thread or a file, as the log says.
 */
enum err watcher_new(
    struct watcher **, struct server *, unsigned int max, watcher_found_f *);

/* To be called when all requests have been found.  Accepts NULL inside. */
void watcher_free(struct watcher **);

/* Watch for what request->wait names, and for its connection's end. */
void watcher_add(struct watcher *, struct request *);

#endif
