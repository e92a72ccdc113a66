/*
 * status_details - grpc-status-details-bin for the gateway's own errors.
 *
 * KurrentDB's multi-stream appends have it in every error, and its .NET client
 * throws NullReferenceException if it is missing.
 */
#ifndef GATEWAY_HTTP2_STATUS_DETAILS_H
#define GATEWAY_HTTP2_STATUS_DETAILS_H

struct buf;

/* Add the field as a line of cgi_response.h, with the code and message only. */
void status_details_add_line(struct buf *lines, int code, const char *message);

#endif
