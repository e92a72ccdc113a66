/*
 * dotnet_roots - the authorities that .NET trusts on Linux.
 *
 * Those are the certificates in the file SSL_CERT_FILE, and in every file of
 * the folders in SSL_CERT_DIR, or else in the system's.  libcurl finds a
 * certificate in a folder only under its hash.
 */
#ifndef LIB_NET_DOTNET_ROOTS_H
#define LIB_NET_DOTNET_ROOTS_H

struct buf;

/* Append each once, in PEM.  Whatever is unreadable is skipped, as in .NET. */
void dotnet_roots_load(struct buf *pem);

#endif
