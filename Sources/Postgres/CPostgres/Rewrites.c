// The statements that visit all rows of a table in order to validate or write them.
#include "extension.h"

#include "rewrite/rewriteHandler.h"

static void check_domains(TupleTableSlot *slot, void **caches, MemoryContext memory) {
    for (int i = 0; i < slot->tts_tupleDescriptor->natts; i++) {
        Oid type = TupleDescAttr(slot->tts_tupleDescriptor, i)->atttypid;
        if (get_typtype(type) == TYPTYPE_DOMAIN)
            domain_check(slot->tts_values[i], slot->tts_isnull[i], type, &caches[i], memory);
    }
}

// Checks all rows against the constraints of their table, for ALTER TABLE. First gives a new column
// its default or generated value, if it has one.
void revisit_rows(Oid oid, AttrNumber new_column) {
    change_table(oid, (MartletChange){.kind = CHANGE_WATCH_ROWS});
    EState *estate = CreateExecutorState();
    ResultRelInfo *target = open_target(oid, estate);
    Relation relation = target->ri_RelationDesc;
    Table *table = open_table(relation);
    void **domains = palloc0(sizeof(void *) * RelationGetDescr(relation)->natts);
    Node *initial = new_column ? build_column_default(relation, new_column) : NULL;
    ExprState *filler = ExecPrepareExpr((Expr *)redirect_functions(initial), estate);
    TupleTableSlot *slot = MakeSingleTupleTableSlot(RelationGetDescr(relation), &TTSOpsVirtual);
    // A new column is the last one.
    MartletRef scan = scan_all_rows(table, estate, all_columns(table),
                                    table->description.column_count - (filler != NULL));
    ExprContext *context = GetPerTupleExprContext(estate);
    MemoryContext outer = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
    for (MartletRow row;; ResetExprContext(context)) {
        CHECK_FOR_INTERRUPTS();
        require(martlet_scan_next(scan, &row));
        if (!row.cells) break;
        fill_slot(table, &row, slot);
        context->ecxt_scantuple = slot;
        if (filler)
            slot->tts_values[new_column - 1] =
                ExecEvalExpr(filler, context, &slot->tts_isnull[new_column - 1]);
        check_domains(slot, domains, estate->es_query_cxt);
        check_row(target, slot, estate);
        if (!filler || slot->tts_isnull[new_column - 1]) continue;
        int64_t handle;
        require(martlet_scan_keep(scan, &handle));
        write_row(target, slot, handle);
    }
    MemoryContextSwitchTo(outer);
    ExecDropSingleTupleTableSlot(slot);
    close_target(target, estate);
}
