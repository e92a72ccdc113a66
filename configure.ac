AC_PREREQ([2.69])
AC_INIT([rill], [0.6.0])
AC_CONFIG_SRCDIR([lib/err.h])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign no-define subdir-objects tar-ustar no-dist-gzip dist-xz
    -Wall -Wno-portability])
AM_SILENT_RULES([yes])

: ${CFLAGS="-O2 -g"}
AC_PROG_CC
AC_PROG_RANLIB
AC_PROG_SED
AM_PROG_AR
AC_SUBST([ARFLAGS], [cr])
AC_REQUIRE_AUX_FILE([tap-driver.sh])
AC_PROG_AWK
m4_pattern_forbid([^PKG_[A-Z]])
PKG_PROG_PKG_CONFIG

# Empty on a Debian that has all the packages.
rill_archive_advice=`sh "$srcdir/deploy/archive-advice.sh"`

# RILL_NEED(WHAT, DEBIAN PACKAGE): stop, and say how to go on.
AC_DEFUN([RILL_NEED], [AS_IF([test -n "$rill_archive_advice"],
    [AC_MSG_ERROR([$1 is missing, or its development files are.
  $rill_archive_advice])],
    [AC_MSG_ERROR([$1 is missing. Debian's package $2 has it;
  ./autogen.sh --install-deps=run installs everything Rill needs.])])])

# RILL_WANT(DEBIAN PACKAGE): building does not need it; `make check` fails and names it.
AC_DEFUN([RILL_WANT], [missing_packages="$missing_packages $1"])

# RILL_WANT_PROGRAM(VARIABLE, NAME, DEBIAN PACKAGE): likewise; the variable gets its path.
AC_DEFUN([RILL_WANT_PROGRAM], [
    AC_PATH_PROG([$1], [$2], [],
        [$PATH$PATH_SEPARATOR/usr/local/sbin$PATH_SEPARATOR/usr/sbin$PATH_SEPARATOR/sbin])
    AS_IF([test -z "$$1"], [RILL_WANT([$3])])])

# The libraries.  A version is the oldest with what its comment names.  Debian 11 has
# nearly these, and serves to try them.

dnl closefrom()
AC_CHECK_FUNC([closefrom], [], [RILL_NEED([glibc 2.34 or later], [libc6-dev])])

# RILL_LIBRARY(VARIABLE, MODULE, DEBIAN PACKAGE, [VERSION])
AC_DEFUN([RILL_LIBRARY], [PKG_CHECK_MODULES([$1], [$2]m4_ifval([$4], [[ >= $4]]), [],
    [RILL_NEED([the library $2]m4_ifval([$4], [[ $4 or later]]), [$3])])])

dnl No crash on an "alg" that is not a string.
RILL_LIBRARY([CJOSE], [cjose], [libcjose-dev], [0.5.1])
dnl json_object_update_new()
RILL_LIBRARY([JANSSON], [jansson], [libjansson-dev], [2.13])
PKG_CHECK_EXISTS([jansson >= 2.14], [],
    [JANSSON_CFLAGS="$JANSSON_CFLAGS -include lib/json/sized_keys.h"])
dnl 7.66 has the calls, but gRPC through an older one than this was not tried.
RILL_LIBRARY([LIBCURL], [libcurl], [libcurl4-openssl-dev], [7.74])
RILL_LIBRARY([NETTLE], [nettle], [nettle-dev])
dnl Limits for floods of PING and SETTINGS.
RILL_LIBRARY([NGHTTP2], [libnghttp2], [libnghttp2-dev], [1.41])
dnl EVP_PKEY_get_size() and its like.
RILL_LIBRARY([OPENSSL], [openssl], [libssl-dev], [3])
dnl Names for the errors of a pattern.
RILL_LIBRARY([PCRE2], [libpcre2-8], [libpcre2-dev], [10.32])
dnl No read out of bounds in a hostile message, and packed fields as proto3 has them.
RILL_LIBRARY([PROTOBUF], [libprotobuf-c], [libprotobuf-c-dev], [1.3.2])
AC_PATH_PROG([PROTOC_C], [protoc-c])
AS_IF([test -z "$PROTOC_C"],
    [RILL_NEED([the program protoc-c], [protobuf-c-compiler])])
RILL_LIBRARY([UUID], [uuid], [uuid-dev])
dnl 1.19 has the calls, but streams end differently in each, and no older one was tried.
RILL_LIBRARY([UV], [libuv], [libuv1-dev], [1.40])
RILL_LIBRARY([XML], [libxml-2.0], [libxml2-dev], [2.9])
RILL_LIBRARY([YAML], [yaml-0.1], [libyaml-dev])
dnl ZSTD_compress2()
RILL_LIBRARY([ZSTD], [libzstd], [libzstd-dev], [1.4])
RILL_LIBRARY([ZLIB], [zlib], [zlib1g-dev])

AC_ARG_VAR([DB_CPPFLAGS], [-I flags for db.h of Berkeley DB 5.3])
AC_ARG_VAR([DB_LIBS], [how to link Berkeley DB 5.3; default -ldb-5.3])
: ${DB_LIBS=-ldb-5.3}
AC_CACHE_CHECK([for Berkeley DB 5.3], [rill_cv_db], [
    rill_save_CPPFLAGS=$CPPFLAGS rill_save_LIBS=$LIBS
    CPPFLAGS="$CPPFLAGS $DB_CPPFLAGS" LIBS="$DB_LIBS $LIBS"
    AC_LINK_IFELSE([AC_LANG_PROGRAM([
        #include <db.h>
        #if DB_VERSION_MAJOR != 5 || DB_VERSION_MINOR != 3
        #error "not 5.3"
        #endif
    ], [DB_ENV *env; return db_env_create(&env, 0);])],
    [rill_cv_db=yes], [rill_cv_db=no])
    CPPFLAGS=$rill_save_CPPFLAGS LIBS=$rill_save_LIBS])
AS_IF([test $rill_cv_db = no],
    [RILL_NEED([Berkeley DB 5.3 (db.h and $DB_LIBS)], [libdb5.3-dev])])

AC_CHECK_HEADER([fcgiapp.h], [],
    [RILL_NEED([fcgiapp.h of libfcgi], [libfcgi-dev])])
AC_CHECK_LIB([fcgi], [FCGX_Accept_r], [AC_SUBST([FCGI_LIBS], [-lfcgi])],
    [RILL_NEED([the library libfcgi], [libfcgi-dev])])
AC_CHECK_LIB([crypt], [crypt_r], [AC_SUBST([CRYPT_LIBS], [-lcrypt])],
    [RILL_NEED([the library libcrypt], [libcrypt-dev])])

# What only a cluster needs, and so only rill-agent.

dnl The agent drives raft_step(), whose events and results changed in each release from 0.18 on.
AC_ARG_WITH([raft], [AS_HELP_STRING([--without-raft],
    [build without libraft: a node then runs alone, not in a cluster])],
    [], [with_raft=check])
have_raft=no
AS_IF([test "$with_raft" != no],
    [PKG_CHECK_MODULES([RAFT], [raft >= 0.22.1 zlib], [have_raft=yes], [:])])
AS_IF([test $have_raft = yes],
    [AC_DEFINE([HAVE_RAFT], [1], [Define to 1 if rill-agent can be a node of a cluster.])],
    [RAFT_CFLAGS= RAFT_LIBS=])
AM_CONDITIONAL([HAVE_RAFT], [test $have_raft = yes])
rill_raft_advice="Debian's package libraft-dev (on Debian 12 from bookworm-backports) has it;
  ./autogen.sh --install-deps=run installs it."
rill_raft_advice="Clusters need libraft 0.22.1 or later.
  ${rill_archive_advice:-$rill_raft_advice}"
AS_IF([test "$with_raft" = yes && test $have_raft = no],
    [AC_MSG_ERROR([--with-raft: a library is missing or too old.
  $rill_raft_advice])])

# What only some connectors need, and so only rill-connector.

# RILL_OPTIONAL(VARIABLE, LIBRARY, MODULE, VERSION, DESTINATION): HAVE_VARIABLE becomes 0 or 1.
AC_DEFUN([RILL_OPTIONAL], [
    AC_ARG_WITH([$2], [AS_HELP_STRING([--without-$2], [build without connectors to $5])])
    have_$2=0
    AS_IF([test "$with_$2" != no], [PKG_CHECK_MODULES([$1], [$3 >= $4], [have_$2=1], [:])])
    AS_IF([test $have_$2 = 0], [$1_CFLAGS= $1_LIBS=
        AS_IF([test "$with_$2" = yes], [RILL_NEED([the library $2 $4 or later], [$2-dev])])
        AC_MSG_NOTICE([connectors to $5 are left out; they need $2 $4 or later.
  ${rill_archive_advice:-The package $2-dev has it.}])])
    AC_DEFINE_UNQUOTED([HAVE_$1], [$have_$2], [1 if connectors can deliver to $5, else 0.])
    AM_CONDITIONAL([HAVE_$1], [test $have_$2 = 1])])
dnl The pipeline mode.
RILL_OPTIONAL([LIBPQ], [libpq], [libpq], [14], [PostgreSQL])
dnl Before 1.9 it can lose messages that it reports as delivered.  Before 2 it does not check
dnl a broker's host name by default, and takes only the first of several authorities.
RILL_OPTIONAL([LIBRDKAFKA], [librdkafka], [rdkafka], [2], [Kafka])
dnl See HTTP_CLIENT_CAN_WITHDRAW.
PKG_CHECK_EXISTS([libcurl >= 7.80], [],
    [AC_MSG_NOTICE([connectors to webhooks are left out; they need libcurl 7.80 or later.
  $rill_archive_advice])])

# The kinds of build.

AC_DEFUN([RILL_ENABLE], [AC_ARG_ENABLE([$1],
    [AS_HELP_STRING([--enable-$1], [$2])], [], [enable_$1=no])])
RILL_ENABLE([werror], [warnings are errors])
RILL_ENABLE([asan], [build with AddressSanitizer])
RILL_ENABLE([ubsan], [build with UndefinedBehaviorSanitizer])
RILL_ENABLE([tsan], [build with ThreadSanitizer])
RILL_ENABLE([fuzz], [build the fuzz targets, for `make fuzz`; needs CC=clang])

WARN_CFLAGS="-Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes \
-Wmissing-prototypes -Wswitch-enum -Wvla"
AS_IF([test $enable_werror = yes], [WARN_CFLAGS="$WARN_CFLAGS -Werror"])
AC_SUBST([WARN_CFLAGS])

AS_IF([test $enable_tsan = yes && test $enable_asan$enable_fuzz != nono],
    [AC_MSG_ERROR([--enable-tsan cannot be combined with --enable-asan or --enable-fuzz])])
SAN_CFLAGS=
AS_IF([test $enable_asan = yes || test $enable_fuzz = yes],
    [SAN_CFLAGS="$SAN_CFLAGS -fsanitize=address"])
AS_IF([test $enable_ubsan = yes || test $enable_fuzz = yes],
    [SAN_CFLAGS="$SAN_CFLAGS -fsanitize=undefined -fno-sanitize-recover=undefined"])
AS_IF([test $enable_tsan = yes], [SAN_CFLAGS="$SAN_CFLAGS -fsanitize=thread"])
AS_IF([test $enable_fuzz = yes],
    [SAN_CFLAGS="$SAN_CFLAGS -fsanitize=fuzzer-no-link"])
AS_IF([test -n "$SAN_CFLAGS"],
    [SAN_CFLAGS="$SAN_CFLAGS -fno-omit-frame-pointer"
    AC_MSG_CHECKING([whether $CC takes$SAN_CFLAGS])
    rill_save_CFLAGS=$CFLAGS
    CFLAGS="$CFLAGS $SAN_CFLAGS"
    AC_LINK_IFELSE([AC_LANG_PROGRAM()], [AC_MSG_RESULT([yes])],
        [AC_MSG_RESULT([no])
        AC_MSG_ERROR([$CC cannot link with$SAN_CFLAGS. For --enable-fuzz use
  CC=clang (./autogen.sh --install-deps=dev); gcc has the others.])])
    CFLAGS=$rill_save_CFLAGS])
AC_SUBST([SAN_CFLAGS])
AS_IF([test $enable_asan$enable_fuzz$enable_tsan != nonono], [AC_DEFINE([HAVE_SHADOW_MEMORY], [1],
    [Define to 1 if a sanitizer maps more addresses than a test's limit would allow.])])
AM_CONDITIONAL([SIMULATION], [test $have_raft = yes && test -z "$SAN_CFLAGS"])
# The unit tests take tests/unit/tsan_clock.c in; without it libc's serves.
SAN_LDFLAGS=
AS_IF([test $enable_tsan = yes],
    [SAN_LDFLAGS=-Wl,--undefined=pthread_rwlock_clockwrlock])
dnl With gcc's shared runtimes of both, UBSan ignores log_path, where the tests look for reports.
AS_IF([test $enable_asan$enable_ubsan = yesyes],
    [AC_CHECK_DECL([__clang__], [], [SAN_LDFLAGS="-static-libasan -static-libubsan"])])
AC_SUBST([SAN_LDFLAGS])

# Where things go.

AC_ARG_WITH([systemdsystemunitdir],
    [AS_HELP_STRING([--with-systemdsystemunitdir=DIR],
        [systemd units go there; default PREFIX/lib/systemd/system])],
    [], [with_systemdsystemunitdir='${prefix}/lib/systemd/system'])
AC_SUBST([systemdsystemunitdir], [$with_systemdsystemunitdir])

# What `make run` and the tests need.

missing_packages=
RILL_WANT_PROGRAM([LIGHTTPD], [lighttpd], [lighttpd])
RILL_WANT_PROGRAM([CURL], [curl], [curl])
RILL_WANT_PROGRAM([OPENSSL], [openssl], [openssl])
RILL_WANT_PROGRAM([BRIDGE], [bridge], [iproute2])
RILL_WANT_PROGRAM([MANDOC], [mandoc], [mandoc])
RILL_WANT_PROGRAM([SYSTEMD_ANALYZE], [systemd-analyze], [systemd])
# Only the make targets of these names want these.
AC_PATH_PROGS([CLANG_FORMAT], [clang-format clang-format-14])
AC_PATH_PROG([VALGRIND], [valgrind])
AC_PATH_PROG([CPPCHECK], [cppcheck])
AC_PATH_PROG([GCC_ANALYZER], [gcc])

# The first python3 of PATH may well be one without pytest.
AC_ARG_VAR([PYTHON], [a Python 3 that has pytest, for the tests])
AC_MSG_CHECKING([for a python3 that has pytest 7 or later])
rill_python=
for rill_try in "$PYTHON" /usr/bin/python3 python3; do
    AS_IF([test -z "$rill_python" && test -n "$rill_try" &&
        "$rill_try" -c 'import sys, pytest; pytest.Config; sys.exit(sys.version_info < (3, 9))' >/dev/null 2>&1],
        [rill_python=`command -v "$rill_try"`])
done
PYTHON=$rill_python
AC_MSG_RESULT([${PYTHON:-no}])
AS_IF([test -z "$PYTHON"],
    [RILL_WANT([python3-pytest])])
# As they are imported, and as Debian calls them.
for rill_try in feedparser hypothesis seccomp grpc:grpcio h2 \
    google.protobuf:protobuf yaml jwt cryptography; do
    rill_package=${rill_try#*:}
    AS_IF([test -n "$PYTHON" &&
        ! "$PYTHON" -c "import ${rill_try%:*}" >/dev/null 2>&1],
        [RILL_WANT([python3-$rill_package])])
done

PKG_CHECK_MODULES([CMOCKA], [cmocka >= 1.1], [have_cmocka=yes],
    [have_cmocka=no
    RILL_WANT([libcmocka-dev])])
AM_CONDITIONAL([HAVE_CMOCKA], [test $have_cmocka = yes])
AC_SUBST([MISSING_PACKAGES], [$missing_packages])

AC_ARG_VAR([CHECK_SCOPE], [what `make check` runs: all (default) or unit])
: ${CHECK_SCOPE=all}
AS_CASE([$CHECK_SCOPE], [all|unit], [],
    [AC_MSG_ERROR([CHECK_SCOPE is all or unit, not $CHECK_SCOPE])])
AS_IF([test $CHECK_SCOPE = all], [CHECK_FILES='$(quick_files)'])
AC_SUBST([CHECK_FILES])

AC_CONFIG_FILES([Makefile])
AC_CONFIG_FILES([tests/pytest.sh], [chmod +x tests/pytest.sh])
AC_CONFIG_FILES([tests/tools.t], [chmod +x tests/tools.t])
AC_CONFIG_FILES([www/run.sh], [chmod +x www/run.sh])
AC_CONFIG_FILES([www/cluster.sh], [chmod +x www/cluster.sh])
AC_OUTPUT

AS_IF([test "$with_raft" = no],
    [AC_MSG_NOTICE([--without-raft: this build will run single nodes only.
  $rill_raft_advice])],
    [test $have_raft = no], [AC_MSG_WARN([this build will run single nodes only.
  $rill_raft_advice])])
AS_IF([test -z "$missing_packages"], [],
    [test -n "$rill_archive_advice"], [AC_MSG_NOTICE(
    [Ready to build. The tests need more packages, which Debian calls:$missing_packages])],
    [AC_MSG_NOTICE(
    [Ready to build. The tests need more packages, which ./autogen.sh --install-deps installs:$missing_packages])])
