/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/cache/cache_db.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/evp.h>
#include <sqlite3.h>

#include "common/assert.h"
#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "client/base/acl_text.h"
#include "client/base/errno_map.h"
#include "fusefs/cache/owner.h"
#include "fusefs/cache/record.h"
#include "fusefs/cache/scope.h"
#include "fusefs/core/base/name.h"

#define FILE_NAME "tree.db"

enum {
    APPLICATION_ID = 0x7a6b6673, /* "zkfs" */
    FORMAT_VERSION = 1,
    BUSY_MS = 10000, /* how long to wait for another reader of the file, such as a backup */
};

/* With a rollback journal, synchronous = EXTRA makes SQLite also sync the directory after a commit.
 * secure_delete makes it overwrite deleted values. */
static const char settings[] = "PRAGMA synchronous = EXTRA; PRAGMA secure_delete = ON;"
                               "PRAGMA temp_store = MEMORY; PRAGMA cell_size_check = ON";
static const char schema[] =
    "CREATE TABLE meta (body BLOB NOT NULL, checksum INTEGER NOT NULL);"
    "CREATE TABLE znode (parent TEXT NOT NULL, name TEXT NOT NULL, body BLOB NOT NULL,"
    " checksum INTEGER NOT NULL, PRIMARY KEY (parent, name))";

enum statement { SELECT_RECORD, SELECT_NAMES, DELETE_RECORD, INSERT_RECORD, STATEMENT_COUNT };

static const char *const statements[STATEMENT_COUNT] = {
    [SELECT_RECORD] =
        "SELECT parent, name, body, checksum FROM znode WHERE parent = ? AND name = ?",
    [SELECT_NAMES] = "SELECT name FROM znode WHERE parent = ?",
    [DELETE_RECORD] = "DELETE FROM znode WHERE parent = ? AND name = ?",
    [INSERT_RECORD] = "INSERT INTO znode VALUES (?, ?, ?, ?)",
};

struct meta {
    int64_t synced_ms;
    int64_t znodes;
    char *hosts; /* owned */
    char *paths; /* owned */
    uint8_t salt[OWNER_SALT_BYTES];
    /* Zeros, or in a file without `names`, a hash of the logins with their passwords
     * (OWNER_BY_CREDENTIALS). */
    uint8_t identity[OWNER_HASH_BYTES];
    /* A hash of the mount's login names (OWNER_BY_NAMES), or zeros if the database file has no such
     * hash. */
    uint8_t names[OWNER_HASH_BYTES];
};

struct cache_db {
    struct cache_db_setup setup;
    int dir_fd;
    char *file;   /* owned */
    sqlite3 *sql; /* NULL if there is no usable database file */
    sqlite3_stmt *prepared[STATEMENT_COUNT];
    struct meta meta;
    bool is_claimed; /* meta has been updated with this mount's hosts, paths and identity */
    char *fault;     /* owned; the reason why the current call has failed, or NULL */
};

/* ---- SQLite ---------------------------------------------------------------------------------- */

/* Records an error message in db->fault, unless an earlier message is already there. Always returns
 * false. */
__attribute__((format(printf, 2, 3))) static bool fail(struct cache_db *db, const char *format, ...)
{
    if (!db->fault) {
        va_list ap;
        va_start(ap, format);
        db->fault = xvasprintf(format, ap);
        va_end(ap);
    }
    return false;
}

static bool fail_sql(struct cache_db *db)
{
    int code = sqlite3_errcode(db->sql);
    bool is_damaged = code == SQLITE_CORRUPT || code == SQLITE_NOTADB || code == SQLITE_ERROR;
    return fail(db, "%s%s", is_damaged ? "damaged: " : "", sqlite3_errmsg(db->sql));
}

static char *take_fault(struct cache_db *db)
{
    char *error = db->fault ? xasprintf("%s: %s", db->file, db->fault) : NULL;
    free(db->fault);
    db->fault = NULL;
    return error;
}

static bool run(struct cache_db *db, const char *text)
{
    return sqlite3_exec(db->sql, text, NULL, NULL, NULL) == SQLITE_OK || fail_sql(db);
}

static bool prepare(struct cache_db *db, const char *text, sqlite3_stmt **out)
{
    return sqlite3_prepare_v2(db->sql, text, -1, out, NULL) == SQLITE_OK || fail_sql(db);
}

/* Advances the statement to its next row. Returns false if there are no more rows, or on
 * failure. */
static bool next_row(struct cache_db *db, sqlite3_stmt *s)
{
    int rc = sqlite3_step(s);
    return rc == SQLITE_ROW || (rc != SQLITE_DONE && fail_sql(db));
}

static const char *text_of(sqlite3_stmt *s, int column)
{
    const unsigned char *text = sqlite3_column_text(s, column);
    return text ? (const char *)text : "";
}

static struct slice blob_of(sqlite3_stmt *s, int column)
{
    const uint8_t *bytes = sqlite3_column_blob(s, column);
    return bytes ? (struct slice){ bytes, sqlite3_column_bytes(s, column) } : SLICE_EMPTY;
}

static int64_t query_number(struct cache_db *db, const char *text)
{
    sqlite3_stmt *s = NULL;
    int64_t number = prepare(db, text, &s) && next_row(db, s) ? sqlite3_column_int64(s, 0) : -1;
    sqlite3_finalize(s);
    return number;
}

static bool open_sql(struct cache_db *db)
{
    if (sqlite3_open_v2(db->file, &db->sql, SQLITE_OPEN_READWRITE, NULL) != SQLITE_OK) {
        return fail_sql(db);
    }
    sqlite3_busy_timeout(db->sql, BUSY_MS);
    return run(db, settings);
}

static bool prepare_all(struct cache_db *db)
{
    for (int i = 0; i < STATEMENT_COUNT && !db->fault; i++) {
        (void)prepare(db, statements[i], &db->prepared[i]);
    }
    return !db->fault;
}

/* Closes the SQLite connection, which rolls back any open transaction, and clears db->meta. */
static void close_sql(struct cache_db *db)
{
    for (int i = 0; i < STATEMENT_COUNT; i++) {
        sqlite3_finalize(db->prepared[i]);
        db->prepared[i] = NULL;
    }
    sqlite3_close(db->sql);
    db->sql = NULL;
    free(db->meta.hosts);
    free(db->meta.paths);
    db->meta = (struct meta){ 0 };
    db->is_claimed = false;
}

/* Returns a prepared statement with the path's parent and name bound as its key. The caller must
 * reset the statement. */
static sqlite3_stmt *with_key(struct cache_db *db, enum statement which, const char *path)
{
    sqlite3_stmt *s = db->prepared[which];
    xalloc_check(sqlite3_bind_text(s, 1, scope_parent(path), -1, free) == SQLITE_OK &&
                 sqlite3_bind_text(s, 2, name_base(path), -1, SQLITE_TRANSIENT) == SQLITE_OK);
    return s;
}

/* Computes the checksum of a row. SQLite does not checksum its data itself. */
static int64_t checksum(const char *parent, const char *name, struct slice body)
{
    unsigned char sum[EVP_MAX_MD_SIZE];
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    xalloc_check(digest && EVP_DigestInit_ex(digest, EVP_sha256(), NULL) &&
                 EVP_DigestUpdate(digest, parent, strlen(parent) + 1) &&
                 EVP_DigestUpdate(digest, name, strlen(name) + 1) &&
                 EVP_DigestUpdate(digest, body.data, slice_size(body)) &&
                 EVP_DigestFinal_ex(digest, sum, NULL));
    EVP_MD_CTX_free(digest);
    struct wire w;
    wire_init(&w, sum, sizeof(int64_t));
    return wire_long(&w);
}

/* Verifies and decodes the current row, which must have the columns of SELECT_RECORD. */
static bool decode_row(struct cache_db *db, sqlite3_stmt *s, struct record *out)
{
    struct slice body = blob_of(s, 2);
    return (checksum(text_of(s, 0), text_of(s, 1), body) == sqlite3_column_int64(s, 3) &&
            record_decode(body.data, slice_size(body), out)) ||
           fail(db, "damaged: a record has a wrong checksum");
}

/* ---- verifying a copy ------------------------------------------------------------------------ */

static bool check_version(struct cache_db *db)
{
    int64_t version = query_number(db, "PRAGMA user_version");
    if (query_number(db, "PRAGMA application_id") != APPLICATION_ID) {
        return fail(db, "damaged: not a disk cache of zkfs");
    }
    return version == FORMAT_VERSION || fail(db, "format version %lld, and this release reads %d",
                                             (long long)version, FORMAT_VERSION);
}

static bool check_structure(struct cache_db *db)
{
    sqlite3_stmt *s = NULL;
    bool is_intact = prepare(db, "PRAGMA integrity_check(1)", &s) && next_row(db, s) &&
                     strcmp(text_of(s, 0), "ok") == 0;
    sqlite3_finalize(s);
    return is_intact || fail(db, "damaged: SQLite's integrity check has failed");
}

static bool decode_meta(struct slice body, struct meta *out)
{
    struct wire w;
    wire_init(&w, body.data, slice_size(body));
    out->synced_ms = wire_long(&w);
    out->znodes = wire_long(&w);
    struct slice hosts = wire_slice(&w);
    struct slice paths = wire_slice(&w);
    struct slice salt = wire_slice(&w);
    struct slice identity = wire_slice(&w);
    struct slice names = wire_left(&w) > 0 ? wire_slice(&w) : SLICE_EMPTY;
    if (!wire_ok(&w) || hosts.len <= 0 || paths.len <= 0 || salt.len != OWNER_SALT_BYTES ||
        identity.len != OWNER_HASH_BYTES) {
        return false;
    }
    out->hosts = xstrndup((const char *)hosts.data, slice_size(hosts));
    out->paths = xstrndup((const char *)paths.data, slice_size(paths));
    memcpy(out->salt, salt.data, OWNER_SALT_BYTES);
    memcpy(out->identity, identity.data, OWNER_HASH_BYTES);
    if (names.len == OWNER_HASH_BYTES) {
        memcpy(out->names, names.data, OWNER_HASH_BYTES);
    }
    return true;
}

static bool load_meta(struct cache_db *db)
{
    sqlite3_stmt *s = NULL;
    bool is_intact = prepare(db, "SELECT body, checksum FROM meta", &s) && next_row(db, s) &&
                     checksum("", "", blob_of(s, 0)) == sqlite3_column_int64(s, 1) &&
                     decode_meta(blob_of(s, 0), &db->meta);
    sqlite3_finalize(s);
    return is_intact || fail(db, "damaged: the header has a wrong checksum");
}

static bool has_proof(const struct cache_db *db, enum owner_proof proof, const uint8_t *stored)
{
    uint8_t hash[OWNER_HASH_BYTES];
    owner_hash_identity(db->setup.security, proof, db->meta.salt, hash);
    return memcmp(hash, stored, sizeof(hash)) == 0;
}

static bool check_owner(struct cache_db *db)
{
    if (!owner_is_same_ensemble(db->meta.hosts, db->setup.hosts)) {
        return fail(db, "belongs to another ensemble or chroot, %s", db->meta.hosts);
    }
    return has_proof(db, OWNER_BY_NAMES, db->meta.names) ||
           has_proof(db, OWNER_BY_CREDENTIALS, db->meta.identity) ||
           fail(db, "belongs to another identity");
}

static bool check_records(struct cache_db *db)
{
    sqlite3_stmt *s = NULL;
    struct record r = { 0 };
    int64_t count = 0;
    if (prepare(db, "SELECT parent, name, body, checksum FROM znode", &s)) {
        for (; next_row(db, s) && decode_row(db, s, &r); count++) {
            acl_free(&r.acl);
        }
    }
    sqlite3_finalize(s);
    return !db->fault && (count == db->meta.znodes || fail(db, "damaged: records are missing"));
}

/* Opens and verifies the database file, and returns true if it is usable. If the result is false
 * and db->fault is not set, no tree has been cached yet. */
static bool load(struct cache_db *db)
{
    struct stat st;
    if (fstatat(db->dir_fd, FILE_NAME, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        return errno != ENOENT && fail(db, "%s", strerror(errno));
    }
    if (!S_ISREG(st.st_mode) || st.st_uid != geteuid() || (st.st_mode & (S_IRWXG | S_IRWXO))) {
        return fail(db, "not a regular file of uid %d with mode 0600", (int)geteuid());
    }
    /* A crash before the first transaction is committed leaves a database file without pages. Such
     * a file counts as missing, and is not an error. */
    return open_sql(db) && query_number(db, "PRAGMA page_count") > 0 && check_version(db) &&
           check_structure(db) && load_meta(db) && check_owner(db) && check_records(db) &&
           prepare_all(db);
}

/* ---- the directory --------------------------------------------------------------------------- */

/* Syncs the parent of a newly created directory, so that the new directory survives a crash. */
static void sync_parent(int dir_fd)
{
    int fd = openat(dir_fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        fsync(fd);
        close(fd);
    }
}

/* Opens the cache directory, creating it if necessary, and checks its owner and mode. Returns a
 * descriptor, or -errno with a message in *error. */
static int open_dir(const char *dir, char **error)
{
    struct stat st;
    bool is_new = mkdir(dir, S_IRWXU) == 0;
    int err = is_new || errno == EEXIST ? 0 : errno;
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        err = err ? err : errno;
        *error = xasprintf("cache_dir=%s: %s", dir, strerror(err));
        return -err;
    }
    if (fstat(fd, &st) != 0 || st.st_uid != geteuid() || (st.st_mode & (S_IWGRP | S_IWOTH))) {
        close(fd);
        *error = xasprintf("cache_dir=%s: must belong to uid %d, and not be writable by others",
                           dir, (int)geteuid());
        return -EPERM;
    }
    if (is_new) {
        sync_parent(fd);
    }
    return fd;
}

int cache_db_check_dir(const char *dir, char **error)
{
    int fd = open_dir(dir, error);
    if (fd < 0) {
        return fd;
    }
    close(fd);
    return 0;
}

/* Returns the byte-range lock that shows which mount point is using the cache directory. The daemon
 * that holds the flock on the directory also read-locks one byte of the directory, at an offset
 * derived from its mount point. Unlike a marker file, this lock needs no free disk space, and it
 * disappears when the daemon exits. */
static struct flock mark_of(const char *mountpoint)
{
    return (struct flock){ .l_type = F_RDLCK,
                           .l_start = (off_t)((uint64_t)checksum(mountpoint, "", SLICE_EMPTY) >> 2),
                           .l_len = 1 };
}

static bool has_other_mark(int dir_fd, const char *mountpoint)
{
    struct flock found = { .l_type = F_WRLCK };
    return fcntl(dir_fd, F_OFD_GETLK, &found) == 0 && found.l_type != F_UNLCK &&
           found.l_start != mark_of(mountpoint).l_start;
}

int cache_db_lock_dir(const char *dir, const char *mountpoint, char **error)
{
    int fd = open_dir(dir, error);
    if (fd < 0) {
        return fd;
    }
    if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
        struct flock mark = mark_of(mountpoint);
        /* An error is ignored here. Without this byte-range lock, a second mount that wants the
         * directory merely waits for it instead of failing. */
        (void)fcntl(fd, F_OFD_SETLK, &mark);
        return fd;
    }
    int err = errno;
    const char *cause = strerror(err);
    if (err == EWOULDBLOCK && has_other_mark(fd, mountpoint)) {
        err = EBUSY;
        cause = "in use by another mount; give each its own";
    } else if (err == EWOULDBLOCK) {
        cause = "still in use by an earlier daemon; waiting for it to exit";
    }
    close(fd);
    *error = xasprintf("cache_dir=%s: %s", dir, cause);
    return -err;
}

bool cache_db_is_in_use(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    bool is_in_use = flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    close(fd);
    return is_in_use;
}

int cache_db_open(const struct cache_db_setup *setup, struct cache_db **out, char **error)
{
    *error = NULL;
    int fd = open_dir(setup->dir, error);
    if (fd < 0) {
        return fd;
    }
    struct cache_db *db = xmalloc(sizeof(*db));
    *db = (struct cache_db){ .setup = *setup,
                             .dir_fd = fd,
                             .file = xasprintf("%s/" FILE_NAME, setup->dir) };
    if (!load(db)) {
        close_sql(db);
    }
    *error = take_fault(db);
    *out = db;
    return 0;
}

void cache_db_close(struct cache_db *db)
{
    if (db) {
        close_sql(db);
        close(db->dir_fd);
        free(db->file);
        free(db);
    }
}

int64_t cache_db_synced_ms(const struct cache_db *db)
{
    return db->meta.synced_ms;
}

/* ---- writing --------------------------------------------------------------------------------- */

static bool remove_file(struct cache_db *db, const char *name)
{
    return unlinkat(db->dir_fd, name, 0) == 0 || errno == ENOENT || fail(db, "%s", strerror(errno));
}

static bool remove_files(struct cache_db *db)
{
    return remove_file(db, FILE_NAME) && remove_file(db, FILE_NAME "-journal");
}

/* Creates a new database in place of any unusable file, and begins a transaction. SQLite gives its
 * journal the same mode as the database file, 0600. */
static bool create(struct cache_db *db)
{
    if (!remove_files(db)) {
        return false;
    }
    int fd = openat(db->dir_fd, FILE_NAME, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return fail(db, "%s", strerror(errno));
    }
    close(fd);
    char *begin = xasprintf("BEGIN IMMEDIATE; PRAGMA application_id = %d; PRAGMA user_version = %d",
                            APPLICATION_ID, FORMAT_VERSION);
    bool is_created = open_sql(db) && run(db, begin) && run(db, schema) && prepare_all(db);
    free(begin);
    return is_created;
}

/* Sets the hosts, paths and identity hash in db->meta to this mount's values. */
static void claim(struct cache_db *db)
{
    struct meta *meta = &db->meta;
    free(meta->hosts);
    free(meta->paths);
    meta->hosts = xstrdup(db->setup.hosts);
    meta->paths = xstrdup(db->setup.paths);
    bool has_salt = getrandom(meta->salt, sizeof(meta->salt), 0) == sizeof(meta->salt);
    zk_assert(has_salt);
    memset(meta->identity, 0, sizeof(meta->identity));
    owner_hash_identity(db->setup.security, OWNER_BY_NAMES, meta->salt, meta->names);
    db->is_claimed = true;
}

static bool execute(struct cache_db *db, sqlite3_stmt *s)
{
    (void)next_row(db, s);
    sqlite3_reset(s);
    return !db->fault;
}

static bool bind_body(struct cache_db *db, sqlite3_stmt *s, int index, struct slice body,
                      int64_t sum)
{
    return (sqlite3_bind_blob(s, index, body.data, body.len, SQLITE_STATIC) == SQLITE_OK &&
            sqlite3_bind_int64(s, index + 1, sum) == SQLITE_OK) ||
           fail_sql(db);
}

static struct slice slice_of_buf(const struct buf *b)
{
    return (struct slice){ buf_head(b), (int32_t)buf_readable(b) };
}

static bool apply(struct cache_db *db, const struct mirror_change *change, bool may_add)
{
    struct slice body = slice_of_buf(&change->record);
    if (!execute(db, with_key(db, DELETE_RECORD, change->path))) {
        return false;
    }
    int deleted = sqlite3_changes(db->sql);
    db->meta.znodes -= deleted;
    if (body.len == 0 || (deleted == 0 && !may_add)) {
        return true;
    }
    db->meta.znodes++;
    char *parent = scope_parent(change->path);
    int64_t sum = checksum(parent, name_base(change->path), body);
    free(parent);
    sqlite3_stmt *s = with_key(db, INSERT_RECORD, change->path);
    return bind_body(db, s, 3, body, sum) && execute(db, s);
}

static bool store_meta(struct cache_db *db)
{
    const struct meta *meta = &db->meta;
    struct buf bytes = BUF_EMPTY;
    put_long(&bytes, meta->synced_ms);
    put_long(&bytes, meta->znodes);
    put_slice(&bytes, slice_of_str(meta->hosts));
    put_slice(&bytes, slice_of_str(meta->paths));
    put_slice(&bytes, (struct slice){ meta->salt, OWNER_SALT_BYTES });
    put_slice(&bytes, (struct slice){ meta->identity, OWNER_HASH_BYTES });
    put_slice(&bytes, (struct slice){ meta->names, OWNER_HASH_BYTES });
    struct slice body = slice_of_buf(&bytes);
    sqlite3_stmt *s = NULL;
    bool is_stored = run(db, "DELETE FROM meta") &&
                     prepare(db, "INSERT INTO meta VALUES (?, ?)", &s) &&
                     bind_body(db, s, 1, body, checksum("", "", body)) && execute(db, s);
    sqlite3_finalize(s);
    buf_fini(&bytes);
    return is_stored;
}

/* Applies the changes, stores the metadata row, and commits the transaction that the caller has
 * begun. */
static bool apply_all(struct cache_db *db, const struct list *changes, bool may_add)
{
    list_for_each (l, changes) {
        if (!apply(db, list_entry(l, struct mirror_change, link), may_add)) {
            return false;
        }
    }
    return store_meta(db) && run(db, "COMMIT");
}

int cache_db_commit(struct cache_db *db, const struct list *changes, int64_t synced_ms,
                    char **error)
{
    bool is_begun = db->sql ? run(db, "BEGIN IMMEDIATE") : create(db);
    if (!db->is_claimed) {
        claim(db);
    }
    db->meta.synced_ms = synced_ms;
    bool is_done = is_begun && apply_all(db, changes, true);
    *error = take_fault(db);
    return is_done ? 0 : -EIO;
}

/* On a full disk there is no room for the journal, but rows can still be changed in place. A failed
 * transaction is therefore repeated with the journal in memory. A crash during that attempt may
 * damage the database, which the daemon detects at its next start. */
int cache_db_withdraw(struct cache_db *db, const struct list *changes, char **error)
{
    zk_assert(db->sql);
    int64_t znodes = db->meta.znodes;
    bool is_done = run(db, "BEGIN IMMEDIATE") && apply_all(db, changes, false);
    if (!is_done) {
        free(take_fault(db));
        db->meta.znodes = znodes;
        is_done = (sqlite3_get_autocommit(db->sql) || run(db, "ROLLBACK")) &&
                  run(db, "PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE") &&
                  apply_all(db, changes, false) && run(db, "PRAGMA journal_mode = DELETE");
    }
    *error = take_fault(db);
    return is_done ? 0 : -EIO;
}

int cache_db_discard(struct cache_db *db, char **error)
{
    close_sql(db);
    bool is_done = remove_files(db) && (fsync(db->dir_fd) == 0 || fail(db, "%s", strerror(errno)));
    *error = take_fault(db);
    return is_done ? 0 : -EIO;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* A parent's path is a prefix of its children's paths, so ORDER BY parent returns parents before
 * their children. */
int cache_db_each(struct cache_db *db,
                  void (*fn)(void *arg, const char *path, const struct record *r,
                             struct slice bytes),
                  void *arg, char **error)
{
    sqlite3_stmt *s = NULL;
    struct record r = { 0 };
    if (db->sql &&
        prepare(db, "SELECT parent, name, body, checksum FROM znode ORDER BY parent", &s)) {
        while (next_row(db, s) && decode_row(db, s, &r)) {
            const char *parent = text_of(s, 0);
            char *path = parent[0] ? name_join(parent, text_of(s, 1)) : xstrdup("/");
            fn(arg, path, &r, blob_of(s, 2));
            free(path);
            acl_free(&r.acl);
        }
    }
    sqlite3_finalize(s);
    *error = take_fault(db);
    return *error ? -EIO : 0;
}

/* Returns how far the cache covers the path. The database may have been written with a different
 * cache_paths= option than the current one, so the function checks both and returns the lesser
 * coverage. Znodes that the current option omits are no longer kept up to date. */
static enum scope scope_in(const struct cache_db *db, const char *path)
{
    enum scope stored = scope_of(db->meta.paths, path);
    enum scope wanted = scope_of(db->setup.paths, path);
    return stored < wanted ? stored : wanted;
}

/* Returns true if the directory's Stat counts children, but none of them is stored in the
 * database. */
static bool has_only_ephemerals(struct cache_db *db, const char *path, const struct record *r)
{
    sqlite3_stmt *s = db->prepared[SELECT_NAMES];
    if (r->stat.numChildren == 0) {
        return false;
    }
    xalloc_check(sqlite3_bind_text(s, 1, path, -1, SQLITE_TRANSIENT) == SQLITE_OK);
    bool has_row = next_row(db, s);
    sqlite3_reset(s);
    return !has_row;
}

/* Looks up the record of path. Returns false if there is no record, or on failure. If it returns
 * true, the caller must call release_record. */
static bool find_record(struct cache_db *db, const char *path, struct record *out)
{
    sqlite3_stmt *s = with_key(db, SELECT_RECORD, path);
    bool is_found = next_row(db, s) && decode_row(db, s, out);
    if (!is_found) {
        sqlite3_reset(s);
    }
    return is_found;
}

static void release_record(struct cache_db *db, struct record *r)
{
    acl_free(&r->acl);
    sqlite3_reset(db->prepared[SELECT_RECORD]);
}

/* Returns true if a path that is not in the database can be reported as nonexistent. For example,
 * it returns false if the mount was not permitted to list the parent directory. */
static bool is_absent(struct cache_db *db, const char *path)
{
    struct record r = { 0 };
    char *parent = scope_parent(path);
    bool is_known = scope_in(db, parent) != SCOPE_INSIDE || !parent[0];
    if (!is_known && find_record(db, parent, &r)) {
        is_known = (r.parts & RECORD_DATA) && !has_only_ephemerals(db, parent, &r);
        release_record(db, &r);
    }
    free(parent);
    return is_known;
}

/* Reads the names of a directory's children into names, which the caller frees even after a
 * failure. Returns ZOK or ZKC_NO_MEMORY. */
static int read_names(struct cache_db *db, const char *path, struct String_vector *names)
{
    sqlite3_stmt *s = db->prepared[SELECT_NAMES];
    int cap = 0;
    bool has_memory = sqlite3_bind_text(s, 1, path, -1, SQLITE_TRANSIENT) == SQLITE_OK;
    while (has_memory && next_row(db, s)) {
        if (names->count == cap) {
            cap = 2 * cap + 16;
            char **larger = try_realloc(names->data, (size_t)cap * sizeof(char *));
            if (!larger) {
                has_memory = false;
                break;
            }
            names->data = larger;
        }
        const char *name = text_of(s, 0);
        has_memory = (names->data[names->count++] = try_strndup(name, strlen(name))) != NULL;
    }
    sqlite3_reset(s);
    return has_memory ? ZOK : ZKC_NO_MEMORY;
}

static void reply_with_record(struct cache_db *db, enum mirror_read_kind kind, const char *path,
                              const struct record *r, zkc_done_fn done, void *arg)
{
    static const unsigned needed[] = { [MIRROR_CHILDREN] = RECORD_DATA,
                                       [MIRROR_EXISTS] = RECORD_STAT,
                                       [MIRROR_GET] = RECORD_DATA,
                                       [MIRROR_GET_ACL] = RECORD_ACL };
    struct String_vector names = { 0 };
    struct zkc_result result = { .rc = ZOK, .stat = &r->stat };
    if (!(r->parts & needed[kind])) {
        result = (struct zkc_result){ .rc = ZNOAUTH };
    } else if (kind == MIRROR_GET) {
        result.value = slice_is_null(r->data) ? NULL : (const char *)r->data.data;
        result.value_len = r->data.len;
    } else if (kind == MIRROR_GET_ACL) {
        result.acl = &r->acl;
    } else if (kind == MIRROR_CHILDREN) {
        bool is_listed = scope_in(db, path) == SCOPE_INSIDE && !has_only_ephemerals(db, path, r);
        result.rc = is_listed ? read_names(db, path, &names) : ZKC_OFFLINE;
        result.names = &names;
    }
    if (!db->fault) {
        done(arg, &result);
    }
    for (int i = 0; i < names.count; i++) {
        free(names.data[i]);
    }
    free(names.data);
}

int cache_db_read(struct cache_db *db, enum mirror_read_kind kind, const char *path,
                  zkc_done_fn done, void *arg, char **error)
{
    struct record r = { 0 };
    if (!db->sql || scope_in(db, path) == SCOPE_OUTSIDE) {
        done(arg, &(struct zkc_result){ .rc = ZKC_OFFLINE });
    } else if (find_record(db, path, &r)) {
        reply_with_record(db, kind, path, &r, done, arg);
        release_record(db, &r);
    } else {
        int rc = is_absent(db, path) ? ZNONODE : ZKC_OFFLINE;
        if (!db->fault) {
            done(arg, &(struct zkc_result){ .rc = rc });
        }
    }
    *error = take_fault(db);
    return *error ? -EIO : 0;
}
