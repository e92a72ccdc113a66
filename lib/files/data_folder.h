/*
 * data_folder - the names of the files in a data folder.  Released versions
 * know them, so none may change.  docs/reference/files.md says what each holds.
 */
#ifndef LIB_FILES_DATA_FOLDER_H
#define LIB_FILES_DATA_FOLDER_H

/* Berkeley DB. */
#define DATA_STREAMS          "streams.db"
#define DATA_EVENTS           "events.db"
#define DATA_ALL              "all.db"
#define DATA_POSITIONS        "positions.db"
#define DATA_OPEN_SEGMENT     "open_segment.db"
#define DATA_SEGMENTS         "segments.db"
#define DATA_EVENT_IDS        "event_ids.db"
#define DATA_COUNTERS         "counters.db"
#define DATA_INDEXES          "indexes.db"
#define DATA_GROUPS           "subscriptions.db"
#define DATA_PROJECTIONS      "projection_streams.db"
#define DATA_TABLE_SUFFIX     ".db"
#define DATA_LOG_PREFIX       "log."
#define DATA_SPARE_LOG        "spare-log"
#define DATA_REGION_PREFIX    "__db."
#define DATA_REGIONS_IN_FILES "regions-in-files"
#define DATA_DAMAGED_PAGE     "damaged-page" /* see store/bdb/page_check.h */
#define DATA_REPMGR_GROUP     "group"        /* see store/bdb/repmgr_store.h */
#define DATA_REPMGR_INIT      "__db.rep.init"
#define DATA_FLUSHED          "flushed" /* see flush_mark.h */

/* Closed segments: see store/maintenance/stray_segments.h. */
#define DATA_SEGMENT_PATTERN "segment-*-*-*.db"
#define DATA_PENDING_SUFFIX  ".pending"

/* A folder that is a copy: see copy_mark.h. */
#define DATA_IS_COPY          "is-copy"
#define DATA_OLD_MASTER_DRAFT "master.new"

/* Tells a node in a switch from its clone: see switch_home.h. */
#define DATA_SWITCH_HOME "switch.home"

/* Disk space that is held in reserve: see ballast.h. */
#define DATA_BALLAST "ballast"

/* How the node's processes find and exclude each other. */
#define DATA_AGENT_LOCK       "agent.lock"
#define DATA_ENV_LOCK         "env.lock"
#define DATA_CONSUMERS_LOCK   "consumers.lock"
#define DATA_STATS_LOCK       "stats.lock"
#define DATA_OTLP_LOCK        "otlp.lock"
#define DATA_SWITCH_LOCK      "switch.lock"
#define DATA_WORKERS          "workers"
#define DATA_ROLE             "role"
#define DATA_MASTER           "master"
#define DATA_LEASE            "lease"   /* see lease.h */
#define DATA_PROBE            "probe"   /* see file_system.h */
#define DATA_SOCKETS          "sockets" /* see lib/net/node_socket.h */
#define DATA_AGENT_SOCKET     "agent.socket"
#define DATA_CLUSTER_SOCKET   "cluster.socket"
#define DATA_PROJECTOR_SOCKET "projector.socket"
#define DATA_PROJECTOR_KEY    "projector.key"
#define DATA_CONNECTOR_SOCKET "connector.socket"
#define DATA_FETCHER_SOCKET   DATA_CACHE_FOLDER "/requests"
#define DATA_RESET_SOCKET     "reset.socket"
#define DATA_CONNECTOR_LOCK   "connector.lock"
#define DATA_REACHED_FOLDER   "reached" /* see store/connectors/reached.h */

/* It encrypts the secrets of a single node's connectors. */
#define DATA_CONNECTOR_KEY "connector.key"
/* Those that the cluster's last secrets gave: see store/connectors/keys.h. */
#define DATA_FORMER_KEYS "connector.former"

/*
 * Shared memory.  The number is the format's, so that versions that would
 * misread each other have different files.
 */
#define DATA_WAKEUP     "wakeup.3"
#define DATA_TALLY      "tally.2"
#define DATA_CLIENTS    "clients.1"
#define DATA_HISTORY    "history.1"
#define DATA_JOBS       "jobs.1"
#define DATA_RECENT_LOG "recent_log.1"

/* How far long jobs have come. */
#define DATA_BACKED_UP   "backed_up"
#define DATA_CHECKED     "checked"
#define DATA_DAMAGED     "damaged"
#define DATA_DRILLED     "drilled"
#define DATA_PURGED      "purged"
#define DATA_SCAVENGED   "scavenged"
#define DATA_TIDIED      "tidied"
#define DATA_RESTORING   "restoring"
#define DATA_MOVE_RECORD "move.json"
#define DATA_MOVE_REPORT "move-report.txt"
#define DATA_MOVE_FOLDER "moving"

/* Where a store of an older layout is converted. */
#define DATA_CONVERT_FOLDER   "converting"
#define DATA_CONVERT_VERIFIED "verified" /* in it: the old files may go */

/* Where a damaged store is repaired. */
#define DATA_REPAIR_FOLDER "repairing"

/* Where commands restore a backup for a while: see scratch_folder.h. */
#define DATA_SCRATCH_FOLDER "scratch"
#define DATA_SCRATCH_LOCK   "scratch.lock" /* in that folder */

/* A continuous backup. */
#define DATA_JOURNAL_FOLDER  "journal"
#define DATA_JOURNAL_GAP     "journal-gap"
#define DATA_RUN_IDS         "run-ids"
#define DATA_CACHE_FOLDER    "cache"
#define DATA_DOWNLOAD_FOLDER "download"
#define DATA_RESTORE_FOLDER  "self-restore"
#define DATA_BACKUP_STATUS   "shipping.1"
#define DATA_SHIP_REQUEST    "ship-now"     /* removed after shipping */
#define DATA_BACKUP_FLAWS    "backup_flaws" /* keys of bad objects */

/* The keys of identity providers, and records that wait for the audit log. */
#define DATA_ISSUERS_FOLDER        "issuers"
#define DATA_ISSUER_FAILURE_SUFFIX ".failure" /* in that folder */
#define DATA_AUDIT_FOLDER          "audit"

/* A cluster. */
#define DATA_COPY_FOLDER      "copy"
#define DATA_COPY_COMPLETE    "complete" /* in it: all has come */
#define DATA_COPY_MOVING      "moving"   /* in it: the old store has made way */
#define DATA_COPY_VOUCHED     "vouched"  /* in it: the old store may go first */
#define DATA_COPY_PREVIOUS    "previous" /* in it: that store, for a while */
#define DATA_SET_ASIDE_FOLDER "set-aside"
#define DATA_RAFT_FOLDER      "raft"
#define DATA_RAFT_STATE       "state"    /* in that folder */
#define DATA_RAFT_SPARE       "spare"    /* likewise */
#define DATA_RAFT_PROGRESS    "progress" /* likewise */
#define DATA_RAFT_WITNESS     "witness"  /* likewise */

/* Events that may have been acknowledged: see membership/in_doubt.h. */
#define DATA_IN_DOUBT_PREFIX "in-doubt"
#define DATA_IN_DOUBT_SUFFIX ".ndjson"

/* Subfolders that rill(1) makes: see node_folder.h. */
#define DATA_STORE_FOLDER "store"
#define DATA_CERTIFICATES "certificates"
#define DATA_RUN_FOLDER   "run"
#define DATA_RUN_CONFIG   DATA_RUN_FOLDER "/rill.json"
#define DATA_RUN_SOURCES  "sources.json" /* beside that */

/* Other folders with a store's files. */
#define DATA_BACKUP_DISPOSABLE "disposable" /* see backup/generations.h */
#define DATA_DRILL_PREFIX      "rill-drill-"
#define DATA_TEMPORARY_PREFIX  "rill-temporary."
#define DATA_REMOVED_SUFFIX    ".removed"

#endif
