// The changes of types that this server has loaded, and has not run as a statement itself.
//
// Each is a line [type, action, name, new name] in the label of the schema's foreign server, whose
// lock a refresh holds while it changes types. See docs/dev/catalogs.md.
#include "imports.h"

#include "catalog/pg_foreign_server.h"
#include "foreign/foreign.h"
#include "storage/lmgr.h"
#include "utils/json.h"

// Most changes are never repeated, so the oldest ones are forgotten. This holds several thousand.
#define LOADED_CHANGES_BYTES (256 * 1024)

static Oid server_of(Oid schema) {
    return get_foreign_server_oid(get_namespace_name(schema), false);
}

static const char *lines_of(Oid schema) {
    const char *lines = label_of(ForeignServerRelationId, server_of(schema));
    return lines ? lines : "";
}

// Without a name, this is the common beginning of the lines for all names.
static const char *line_of(LoadedChange change) {
    const char *fields[] = {change.type, change.action, change.name, change.new_name};
    StringInfo line = makeStringInfo();
    for (size_t i = 0; i < lengthof(fields) && fields[i]; i++) {
        appendStringInfoString(line, i ? ", " : "\n[");
        escape_json(line, fields[i]);
    }
    return line->data;
}

void note_loaded_changes(const SharedObject *type) {
    const char *known = label_of(TypeRelationId, type->local);
    const char *query = psprintf("SELECT martlet.type_changes($1, %s, %s)",
                                 known ? quote_literal_cstr(known) : "NULL",
                                 type->is_obsolete ? "NULL" : quote_literal_cstr(type->text));
    const char *lines = psprintf("%s%s", lines_of(type->schema), query_catalog(query, type->local));
    size_t length = strlen(lines);
    if (length > LOADED_CHANGES_BYTES) lines = strchr(lines + length - LOADED_CHANGES_BYTES, '\n');
    set_label(ForeignServerRelationId, server_of(type->schema), lines);
}

void await_loaded_changes(Oid schema) {
    LockDatabaseObject(ForeignServerRelationId, server_of(schema), 0, ShareLock);
    UnlockDatabaseObject(ForeignServerRelationId, server_of(schema), 0, ShareLock);
}

bool has_loaded_change(LoadedChange change) {
    return strstr(lines_of(change.schema), line_of(change));
}

bool take_loaded_change(LoadedChange change) {
    if (!has_loaded_change(change)) return false;
    Oid server = server_of(change.schema);
    LockDatabaseObject(ForeignServerRelationId, server, 0, ShareUpdateExclusiveLock);
    const char *all = lines_of(change.schema), *rest = all, *line = line_of(change);
    StringInfo kept = makeStringInfo();
    for (const char *at; (at = strstr(rest, line)); rest = at + 1 + strcspn(at + 1, "\n"))
        appendBinaryStringInfo(kept, rest, at - rest);
    appendStringInfoString(kept, rest);
    set_label(ForeignServerRelationId, server, kept->data);
    return rest != all;
}
