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
// Whether a description has the columns and checks of a local table.
bool describes(const char *text, Oid relation);
// Whether a description or record may refer to a name.
bool mentions(const char *text, const char *name);

// Imports.c. These change only the local catalog.
// Gives the local object its name, after others have made way.
void take_name(const SharedObject *object, List *objects);
// Creates or changes the local object, and returns it.
Oid import_object(const SharedObject *object, List *objects);
// Drops objects together, because one may use another. It fails if a local object needs one.
void forget(List *relations, List *types);

// LoadedChanges.c. The actions are those of martlet.type_changes. NULL matches all that follows.
typedef struct {
    Oid schema;
    const char *type, *action, *name, *new_name;
} LoadedChange;
// Call it before the type is loaded or dropped, in the same subtransaction.
void note_loaded_changes(const SharedObject *type);
// Waits for a refresh that is changing types.
void await_loaded_changes(Oid schema);
bool has_loaded_change(LoadedChange change);
// Forgets the matching changes, and returns whether there was one.
bool take_loaded_change(LoadedChange change);

// Repetitions.c. Returns false if the statement still has to run.
bool handle_repetition(const Command *command, Node *statement);

#pragma GCC visibility pop
#endif
