/*
 * systemd - what a service tells its manager, and the sockets it gets from it.
 *
 * These are the protocols of sd_notify(3) and sd_listen_fds(3), which systemd
 * keeps stable so that a service can speak them without its library.
 */
#ifndef LIB_SYSTEMD_H
#define LIB_SYSTEMD_H

/* Inherited descriptors are numbered from here on. */
#define SYSTEMD_FIRST_FD 3

/*
 * Send assignments such as "READY=1", one a line, to the socket that
 * $NOTIFY_SOCKET names, if it is set.  A failure is logged.
 */
void systemd_notify(const char *format, ...)
    __attribute__((format(printf, 1, 2)));

/*
 * Have systemd keep a copy of a descriptor, and pass it to the service's next
 * process.  The name has no colon.  Returns 0, also without systemd, or an
 * errno.
 */
int systemd_store_fd(int fd, const char *name);

/*
 * How many descriptors systemd has passed to this process.  They are now the
 * caller's, and close on exec.  It removes the variables that announce them, so
 * call it before there are threads; a second call returns 0.
 */
int systemd_take_fds(void);

#endif
