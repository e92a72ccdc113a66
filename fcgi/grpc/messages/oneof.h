/*
 * oneof - the last case of a switch over the field that a oneof has set.
 *
 * protoc-c ends each such enum with a value that only makes it as wide as an
 * int.  A complete switch must name it, and its name changed with version 1.4.
 */
#ifndef FCGI_GRPC_MESSAGES_ONEOF_H
#define FCGI_GRPC_MESSAGES_ONEOF_H

#include <protobuf-c/protobuf-c.h>

#if PROTOBUF_C_VERSION_NUMBER >= 1004000
#define ONEOF_PADDING(oneof) _##oneof##__CASE_IS_INT_SIZE
#else
#define ONEOF_PADDING(oneof) _##oneof##_IS_INT_SIZE
#endif

#endif
