// What this server remembers of types, sequences, schemas and attachments, and no dump copies.
//
// They are security labels, because those are transactional and end with their object. SQL cannot
// set them, since their provider is not registered. So pg_dump has to omit them, which it does
// because each is stored for a column number that no object has.
#include "extension.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "catalog/pg_foreign_server.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_seclabel.h"
#include "commands/seclabel.h"
#include "utils/syscache.h"

#define PROVIDER "martlet"

static ObjectAddress address_of(Label label, Oid object) {
    switch (label) {
    case SEQUENCE_ID: return (ObjectAddress){RelationRelationId, object, label};
    case SCHEMA_PROBLEMS:
    case SCHEMA_SHARES_TYPES: return (ObjectAddress){NamespaceRelationId, object, label};
    case SERVER_DATABASE: return (ObjectAddress){ForeignServerRelationId, object, label};
    default: return (ObjectAddress){TypeRelationId, object, label};
    }
}

const char *label_of(Label label, Oid object) {
    ObjectAddress address = address_of(label, object);
    return GetSecurityLabel(&address, PROVIDER);
}

void set_label(Label label, Oid object, const char *text) {
    const char *old = label_of(label, object);
    if (old && text ? strcmp(old, text) == 0 : old == text) return;
    ObjectAddress address = address_of(label, object);
    SetSecurityLabel(&address, PROVIDER, text);
    CommandCounterIncrement();
}

List *types_with(Label wanted, Oid schema) {
    List *types = NIL;
    Relation catalog = table_open(SecLabelRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        const FormData_pg_seclabel *label = (FormData_pg_seclabel *)GETSTRUCT(tuple);
        if (label->classoid == TypeRelationId && label->objsubid == (int)wanted &&
            GetSysCacheOid1(TYPEOID, Anum_pg_type_typnamespace, label->objoid) == schema)
            types = lappend_oid(types, label->objoid);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return types;
}
