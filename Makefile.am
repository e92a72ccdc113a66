# One Makefile for everything.  Each top folder lists its sources in its files.am.

rillexecdir = $(libexecdir)/rill
rillconfdir = $(sysconfdir)/rill

AM_CPPFLAGS = -D_GNU_SOURCE -DRILL_SYSCONFDIR='"$(rillconfdir)"' \
	-I$(top_srcdir) $(DB_CPPFLAGS)
AM_CFLAGS = -std=c11 $(WARN_CFLAGS) $(SAN_CFLAGS) -pthread \
	$(LIBCURL_CFLAGS) $(JANSSON_CFLAGS) $(NETTLE_CFLAGS) $(NGHTTP2_CFLAGS) \
	$(PCRE2_CFLAGS) $(PROTOBUF_CFLAGS) $(UUID_CFLAGS) $(UV_CFLAGS) $(XML_CFLAGS) \
	$(OPENSSL_CFLAGS) $(YAML_CFLAGS) $(ZLIB_CFLAGS) \
	$(ZSTD_CFLAGS) $(CJOSE_CFLAGS) $(LIBPQ_CFLAGS) $(LIBRDKAFKA_CFLAGS) \
	$(agent_cflags)
# Lazy binding would save the vector registers on the stack, and with them any password that
# memcpy() has just moved: see tests/http/test_secrets.py.
AM_LDFLAGS = $(SAN_CFLAGS) $(SAN_LDFLAGS) -pthread -Wl,-z,now

BUILT_SOURCES =
CLEANFILES =
DISTCLEANFILES =
EXTRA_DIST = LICENSE autogen.sh .ci .github .clang-format .editorconfig .dockerignore \
	CHANGES.md Containerfile HACKING.md SECURITY.md docs store/bdb/tables/README.md

# lib: what knows nothing of events.

noinst_LIBRARIES = lib/libbase.a
include lib/files.am
lib_libbase_a_SOURCES = $(lib_files)
base_libs = lib/libbase.a $(NETTLE_LIBS)

lib/paths.inc: Makefile
	$(AM_V_GEN)$(MKDIR_P) $(@D) && printf '#define RILL_%s "%s"\n' \
	    BINDIR '$(bindir)' SBINDIR '$(sbindir)' LIBEXECDIR '$(rillexecdir)' \
	    DATADIR '$(pkgdatadir)' LIGHTTPD '$(LIGHTTPD)' >$@
lib/program_path.$(OBJEXT) launcher/plan.$(OBJEXT): lib/paths.inc
BUILT_SOURCES += lib/paths.inc
CLEANFILES += lib/paths.inc

dist_man_MANS = lib/config/rill.json.5
EXTRA_DIST += lib/config/rill.json

# store: the only code that sees Berkeley DB.

noinst_LIBRARIES += store/librill.a
include store/files.am
store_librill_a_SOURCES = $(store_files)
store_libs = store/librill.a $(base_libs) $(DB_LIBS) $(JANSSON_LIBS) \
	$(PCRE2_LIBS) $(UUID_LIBS) $(ZLIB_LIBS) $(ZSTD_LIBS)

# migrate: moving in from another server, or from its files.

noinst_LIBRARIES += migrate/libmigrate.a
include migrate/files.am
migrate_libmigrate_a_SOURCES = $(migrate_files)

# rillctl: the command line.  Scripts know the built program as store/rillctl.

bin_PROGRAMS = store/rillctl
include rillctl/files.am
store_rillctl_SOURCES = $(rillctl_files)
store_rillctl_LDADD = migrate/libmigrate.a $(store_libs) protocol/libprotocol.a \
	$(CRYPT_LIBS) $(LIBCURL_LIBS) $(OPENSSL_LIBS) $(PROTOBUF_LIBS) $(XML_LIBS)

dist_man_MANS += rillctl/rillctl.1
EXTRA_DIST += rillctl/rillctl.bash

# cluster-agent: looks after the store.

noinst_LIBRARIES += cluster-agent/libagent.a
include cluster-agent/files.am
cluster_agent_libagent_a_SOURCES = $(cluster_agent_files)

sbin_PROGRAMS = cluster-agent/rill-agent
cluster_agent_rill_agent_SOURCES = cluster-agent/main.c
cluster_agent_rill_agent_LDADD = cluster-agent/libagent.a $(store_libs) $(OPENSSL_LIBS) \
	protocol/libprotocol.a $(LIBCURL_LIBS) $(PROTOBUF_LIBS) $(RAFT_LIBS) $(XML_LIBS)
# No other program uses libraft.
cluster-agent/%.o tests/unit/%.o: agent_cflags = $(RAFT_CFLAGS)

dist_man_MANS += cluster-agent/rill-agent.8

# gateway: HTTP/2 for gRPC clients, and the TCP protocol.

noinst_LIBRARIES += gateway/libgateway.a
include gateway/files.am
gateway_libgateway_a_SOURCES = $(gateway_files)

sbin_PROGRAMS += gateway/rill-gateway
gateway_rill_gateway_SOURCES = gateway/main.c
gateway_rill_gateway_LDADD = gateway/libgateway.a $(base_libs) protocol/libprotocol.a \
	$(NGHTTP2_LIBS) $(OPENSSL_LIBS) $(PROTOBUF_LIBS) $(UV_LIBS)

dist_man_MANS += gateway/rill-gateway.8

# protocol: messages that others have defined.

noinst_LIBRARIES += protocol/libprotocol.a
include protocol/files.am
nodist_protocol_libprotocol_a_SOURCES = $(protocol_made)
$(protocol_schemas:.proto=.pb-c.h): %.pb-c.h: %.proto
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(PROTOC_C) --proto_path=$(srcdir) --c_out=. \
	    $(srcdir)/$*.proto
$(protocol_schemas:.proto=.pb-c.c): %.pb-c.c: %.pb-c.h
$(protocol_libprotocol_a_OBJECTS) $(store_librill_a_OBJECTS) $(store_rillctl_OBJECTS) \
	$(migrate_libmigrate_a_OBJECTS) $(cluster_agent_libagent_a_OBJECTS) \
	$(gateway_libgateway_a_OBJECTS): | $(protocol_made)
BUILT_SOURCES += $(protocol_made)
CLEANFILES += $(protocol_made)
EXTRA_DIST += $(protocol_schemas) protocol/mux.h protocol/relay.h

# fcgi: the worker, and the only code that sees FastCGI.

noinst_LIBRARIES += fcgi/libworker.a
include fcgi/files.am
fcgi_libworker_a_SOURCES = $(fcgi_files)

# The bytes of a C array.
embed = $(AM_V_GEN)$(MKDIR_P) $(@D) && od -An -v -tx1 $< | $(SED) 's/ \(..\)/0x\1,/g' >$@
fcgi/openapi.inc: $(srcdir)/fcgi/openapi.json Makefile
	$(embed)
$(fcgi_libworker_a_OBJECTS): | fcgi/openapi.inc $(protocol_made)
BUILT_SOURCES += fcgi/openapi.inc
CLEANFILES += fcgi/openapi.inc
EXTRA_DIST += fcgi/openapi.json

rillexec_PROGRAMS = fcgi/rill.fcgi
fcgi_rill_fcgi_SOURCES = fcgi/worker/main.c
fcgi_rill_fcgi_LDADD = fcgi/libworker.a $(store_libs) protocol/libprotocol.a \
	$(FCGI_LIBS) $(CRYPT_LIBS) $(PROTOBUF_LIBS) $(XML_LIBS) $(ZLIB_LIBS) \
	$(CJOSE_LIBS) $(LIBCURL_LIBS) $(OPENSSL_LIBS)

dist_man_MANS += fcgi/rill.fcgi.8

# projector: rill-projector is JavaScript, as it is run.

include projector/files.am
EXTRA_DIST += $(projector_modules)
dist_man_MANS += projector/rill-projector.8

# connector: delivers events to webhooks, PostgreSQL and Kafka.

sbin_PROGRAMS += connector/rill-connector
include connector/files.am
connector_rill_connector_SOURCES = $(connector_files)
connector_rill_connector_LDADD = store/librill.a $(base_libs) $(JANSSON_LIBS) \
	$(LIBCURL_LIBS) $(LIBPQ_LIBS) $(LIBRDKAFKA_LIBS) $(OPENSSL_LIBS) $(PCRE2_LIBS) \
	$(UUID_LIBS) $(ZSTD_LIBS)
connector/sandbox.inc: $(srcdir)/connector/sandbox.mjs Makefile
	$(embed)
connector/sandbox_rules.inc: $(srcdir)/projector/engine/sandbox.json Makefile
	$(embed)
connector/numbers.inc: $(srcdir)/projector/engine/numbers.js Makefile
	$(embed)
connector/sandbox.$(OBJEXT): connector/sandbox.inc connector/sandbox_rules.inc
connector/script.$(OBJEXT): connector/numbers.inc
BUILT_SOURCES += connector/numbers.inc connector/sandbox.inc connector/sandbox_rules.inc
CLEANFILES += connector/numbers.inc connector/sandbox.inc connector/sandbox_rules.inc
EXTRA_DIST += connector/sandbox.mjs
connector/postgres/swap.inc: $(srcdir)/connector/postgres/swap.sql Makefile
	$(embed)
connector/postgres/wait.inc: $(srcdir)/connector/postgres/wait.sql Makefile
	$(embed)
connector/postgres/shadow.$(OBJEXT): connector/postgres/swap.inc
connector/postgres/checkpoints.$(OBJEXT): connector/postgres/wait.inc
BUILT_SOURCES += connector/postgres/swap.inc connector/postgres/wait.inc
CLEANFILES += connector/postgres/swap.inc connector/postgres/wait.inc
EXTRA_DIST += connector/postgres/swap.sql connector/postgres/wait.sql

dist_man_MANS += connector/rill-connector.8

# launcher: rill, which starts and watches the other programs.

bin_PROGRAMS += launcher/rill
include launcher/files.am
launcher_rill_SOURCES = $(launcher_files)
launcher_rill_LDADD = migrate/libmigrate.a store/librill.a $(base_libs) $(JANSSON_LIBS) \
	$(OPENSSL_LIBS) $(UUID_LIBS) $(YAML_LIBS)
EXTRA_launcher_rill_DEPENDENCIES = launcher/srcdir
launcher/srcdir: Makefile
	$(AM_V_GEN)$(MKDIR_P) $(@D) && printf %s "$$(realpath $(top_srcdir))" >$@
CLEANFILES += launcher/srcdir

rillexec_PROGRAMS += launcher/rill-tether
launcher_rill_tether_SOURCES = $(tether_files)
launcher_rill_tether_LDADD = $(base_libs)

dist_man_MANS += launcher/rill.1

# www: what web servers and systemd are told, the web UI; and all that is installed by hand.

include www/files.am

# deploy, monitoring: examples for container engines, Prometheus and Grafana.

include deploy/files.am
include monitoring/files.am

# clients: a library for Python and one for JavaScript, which are used as they are.

EXTRA_DIST += clients package.json

# make run [LISTEN=127.0.0.1] [PORT=2113] [TCP=1113] [DATA=./var] [WORKERS=1] [INSECURE=1].
# make hands variables of its command line to the recipe's environment.

insecure = $$(test "$$INSECURE" != 1 || echo --insecure)
node-programs: www/run.sh www/cluster.sh $(bin_PROGRAMS) $(sbin_PROGRAMS) $(rillexec_PROGRAMS)
	@:

# With every processor, unless make was given -j.
built-in-parallel:
	@$(MAKE) $(AM_MAKEFLAGS) $(if $(filter -j%,$(MAKEFLAGS)),,-j"$$(nproc)") \
	    --no-print-directory node-programs

run: built-in-parallel
	@exec ./www/run.sh --listen "$${LISTEN-127.0.0.1}" \
	    --port "$${PORT-2113}" --workers "$${WORKERS-1}" \
	    --tcp "$${TCP-}" $(insecure) "$${DATA-./var}"

# make cluster [PORT=2120] [DATA=./var/cluster] [WORKERS=1] [INSECURE=1].

cluster: built-in-parallel
	@exec ./www/cluster.sh --port "$${PORT-2120}" \
	    --workers "$${WORKERS-1}" $(insecure) "$${DATA-./var/cluster}"

# make check, and its parts; then what looks for what tests do not see.

include tests/files.am
include tests/unit/files.am
include tests/simulation/files.am
include tests/switch/files.am
include tests/lint/files.am
include tests/fuzz/files.am
include bench/files.am

# The Debian packages: built below deb/ from what a distribution has, and put into dist/.
if !HAVE_RAFT
deb_profiles = -Ppkg.rill.noraft
endif
deb: distdir
	@command -v dpkg-buildpackage >/dev/null && \
	    dpkg-checkbuilddeps $(deb_profiles) $(srcdir)/debian/control || { \
	    echo 'make deb: ./autogen.sh --install-deps=deb installs what is' \
		'missing' >&2; exit 1; }
	rm -rf deb
	$(MKDIR_P) deb
	mv $(distdir) deb
	cd deb/$(distdir) && dpkg-buildpackage -us -uc -b $(deb_profiles)
	rm -f dist/*.deb
	$(MKDIR_P) dist
	cp deb/*.deb dist
	@$(srcdir)/debian/make-repository dist
if !HAVE_RAFT
	@echo 'make deb: configured without libraft, so these packages run single nodes only' >&2
endif
clean-local:
	rm -rf bundle deb .pycache
distclean-local:
	rm -rf dist release
EXTRA_DIST += debian/changelog debian/control debian/copyright debian/make-repository \
	debian/rill.docs debian/rill.postinst debian/rill.postrm debian/rill.preset \
	debian/rules debian/source/format

.PHONY: node-programs built-in-parallel run cluster deb
