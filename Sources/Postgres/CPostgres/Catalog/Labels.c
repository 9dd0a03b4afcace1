// What this server remembers of objects that have no options: the record of a type, the id of a
// sequence, and the objects of a schema that it could not load.
//
// They are security labels, because those are transactional and end with their object. SQL cannot
// set them, since their provider is not registered.
#include "extension.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "catalog/pg_seclabel.h"
#include "commands/seclabel.h"
#include "utils/syscache.h"

#define PROVIDER "martlet"

const char *label_of(Oid class, Oid object) {
    return GetSecurityLabel(&(ObjectAddress){class, object, 0}, PROVIDER);
}

void set_label(Oid class, Oid object, const char *label) {
    const char *old = label_of(class, object);
    if (old && label ? strcmp(old, label) == 0 : old == label) return;
    SetSecurityLabel(&(ObjectAddress){class, object, 0}, PROVIDER, label);
    CommandCounterIncrement();
}

List *shared_types_in(Oid schema) {
    List *types = NIL;
    Relation catalog = table_open(SecLabelRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        const FormData_pg_seclabel *label = (FormData_pg_seclabel *)GETSTRUCT(tuple);
        if (label->classoid == TypeRelationId &&
            GetSysCacheOid1(TYPEOID, Anum_pg_type_typnamespace, label->objoid) == schema &&
            label_of(TypeRelationId, label->objoid))
            types = list_append_unique_oid(types, label->objoid);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return types;
}
