// What the files share that load the objects of a schema; see docs/dev/catalogs.md.
#ifndef MARTLET_IMPORTS_H
#define MARTLET_IMPORTS_H

#include "references.h"

#pragma GCC visibility push(hidden)

typedef enum { SHARED_TYPE, SHARED_SEQUENCE, SHARED_TABLE } SharedKind;

// An object in the cluster, or a local one that the cluster no longer has.
typedef struct {
    SharedKind kind;
    const char *id, *name;
    // The record of a type or the description of a table, and the parsed table or sequence.
    const char *text;
    MartletDescription *table;
    const MartletSequence *sequence;
    // The local object with its identity, if there is one, and the owner of a new one.
    Oid schema, local, owner;
    // Whether it has to be dropped, or else has to be loaded.
    bool is_obsolete, is_pending;
    // Whether the refresh runs for its sake, and fails with it.
    bool is_wanted;
    // A type that each server has for itself, and whether the cluster knows that.
    bool is_kept_local, is_marked;
    // Why its stored text cannot be read, or NULL. Such an object has only a kind and a name.
    const char *damage;
    // Why the last attempt has failed, or NULL.
    ErrorData *error;
} SharedObject;

// Identities.c
// The objects of a schema, each matched with its local one. Types come first, and tables last.
List *match_objects(Oid schema);
List *sequences_in_schema(Oid schema);
const char *local_name(const SharedObject *object);
// The local type or relation that has the object's name now.
Oid holder_of_name(const SharedObject *object);
bool is_current(const SharedObject *object);
// Whether the object or one of its indexes has a name.
bool takes_name(const SharedObject *object, const char *name);
// Whether a description has the columns and checks of a local table.
bool describes(const char *text, Oid relation);
// Whether a description or record may refer to a name.
bool mentions(const char *text, const char *name);

// Refresh.c
// Loads or drops the objects that have a name here or in the cluster, with all that they need.
void refresh_name(Oid schema, const char *name);

// Imports.c. These change only the local catalog.
// Gives the local object its name, after others have made way.
void take_name(const SharedObject *object, List *objects);
// Creates or changes the local object, and returns it.
Oid import_object(const SharedObject *object, List *objects);
// Drops objects together, because one may use another. It fails if a local object needs one.
void forget(List *relations, List *types);

// TypeSharing.c
Oid schema_of_type(Oid type);
const char *name_of_type(Oid type);
List *shareable_types_in(Oid schema);
// Whether a description or record has the qualified name of a type, and not only a longer one.
bool names_type(const char *text, const char *schema, const char *name);
// Whether a type is still new after all other transactions that use or change it have ended.
bool lock_if_new(Oid type);
// Decides whether a change or use of a type reaches the cluster, and otherwise makes it local.
// `type` is InvalidOid after a drop. It may give `change` a former record to replace.
bool stays_shared(Oid type, MartletTypeChange *change);
// Removes those types from the objects of a refresh that this server must not load.
List *choose_types(Oid schema, List *objects, bool is_full);
// Ends the sharing of a type that `is_kept_local`.
void keep_local(const SharedObject *type);
// Makes the types of a schema local until a refresh finds their names in its cluster.
void suspend_sharing(Oid schema);
bool handle_alter_server(const Command *command, AlterForeignServerStmt *statement);

// Attachments.c
void install_attachment_hook(void);
// It includes the copies.
List *attached_schemas(void);
// Whether a foreign server stems from a dump or a template, and no attach has followed.
bool is_copied_server(Oid server);
// Makes a foreign server belong to a database, or with InvalidOid to none.
void assign_server(Oid server, Oid database);

// Triggers.c
// What the running utility statement has done to triggers. `share_trigger_changes` stores it.
extern List *trigger_changes;
void share_trigger_changes(void);
void note_dropped_trigger(Oid trigger);
// Precedes each write of a table.
void require_triggers(Relation relation, const Table *table);
bool handle_create_trigger(const Command *command, CreateTrigStmt *statement);
bool handle_rename_trigger(const Command *command, RenameStmt *statement);
bool handle_drop_trigger(DropStmt *statement);

// DumpQueries.c
// Raises an error if the query shows that pg_dump would omit rows.
void check_dump_query(const Query *query, const char *text);

// Dumps.c
// Whether the session restores a dump of an attached schema.
bool is_restoring(Oid schema);
// Returns false for a statement that is no part of such a dump.
bool handle_restore(const Command *command, Node *statement);

#pragma GCC visibility pop
#endif
